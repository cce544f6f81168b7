package main

import (
	"archive/zip"
	"encoding/base64"
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/cmd/millrace/internal/cli"
	"millrace/net/ports"
	"millrace/net/wire"
)

func TestLogLevelAtRuntime(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	at := "--brokers=" + b.Listen
	millrace("", "broker", "log-level", "--json", at).want(t, 0, `{"brokers":[{"broker":1,"level":"warn"}]}`+"\n")
	millrace("", "broker", "log-level", "loud", at).wantError(t, cli.ExitUsage, "debug, info, warn, error")
	millrace("", "broker", "log-level", "info", "--id", "7", at).wantError(t, cli.ExitNotFound, "broker 7")
	millrace("", "topic", "create", "t", at).wantError(t, 0)
	millrace("", "produce", "t", "one", at).wantError(t, 0)
	for _, level := range []string{"error", "info"} {
		millrace("", "broker", "log-level", level, at).want(t, 0, "BROKER  LOG LEVEL\n1       "+level+"\n")
		millrace("", "broker", "log-level", at).want(t, 0, "BROKER  LOG LEVEL\n1       "+level+"\n")
		millrace("", "topic", "create", "at-"+level, "--config", "millrace.undelete.window.ms=1", at).wantError(t, 0)
		millrace("", "topic", "delete", "at-"+level, at).wantError(t, 0)
		eventually(t, "the topic is purged", func() bool { return millrace("", "topic", "list-deleted", at).out == "" })
	}
	eventually(t, "the broker logs at level info", func() bool { return strings.Contains(b.err.String(), `"topic":"at-info"`) })
	if log := b.err.String(); strings.Contains(log, "at-error") || strings.Count(log, "log level changed") != 2 {
		t.Errorf("got the log\n%swant both changes, and nothing at level info before the second", log)
	}

	client, err := kgo.NewClient(kgo.SeedBrokers(b.Listen))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for want, changes := range map[wire.ErrorCode][]kmsg.IncrementalAlterConfigsRequestResourceConfig{
		wire.ErrInvalidConfig:  {{Name: "root", Value: new("DEBUG")}, {Name: "kafka.server", Value: new("DEBUG")}},
		wire.ErrInvalidRequest: {{Name: "root", Op: kmsg.IncrementalAlterConfigOpDelete}},
		wire.ErrNone:           {{Name: "root", Value: new("TRACE")}},
	} {
		q := &kmsg.IncrementalAlterConfigsRequest{ValidateOnly: want == wire.ErrNone,
			Resources: []kmsg.IncrementalAlterConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBrokerLogger, ResourceName: "1", Configs: changes}}}
		if a, err := q.RequestWith(t.Context(), client); err != nil || a.Resources[0].ErrorCode != int16(want) {
			t.Errorf("%+v: got %+v (%v), want %v", changes, a, err, want)
		}
	}
	millrace("", "broker", "log-level", at).want(t, 0, "BROKER  LOG LEVEL\n1       info\n")
}

// readBundle returns the files of a debug bundle by name.
func readBundle(t *testing.T, name string) map[string]string {
	t.Helper()
	z, err := zip.OpenReader(name)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	files := map[string]string{}
	for _, f := range z.File {
		text, err := fs.ReadFile(z, f.Name)
		if err != nil {
			t.Fatal(err)
		}
		files[f.Name] = string(text)
	}
	return files
}

func TestDebugBundleHasNoSecrets(t *testing.T) {
	t.Parallel()
	const secret = "hunter2-hunter2-hunter2-hunter2-hunter2"
	dir := t.TempDir()
	for name, text := range map[string]string{"logins": "scraper:" + secret + "\n", "secret": secret + "\n"} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	data, output := filepath.Join(dir, "data"), filepath.Join(dir, "bundle.zip")
	b := startGuarded(t, "--pprof", "--data", data, "--secret-file", filepath.Join(dir, "secret"),
		"--override", "millrace.http.login.file="+filepath.Join(dir, "logins"), "--override", "delegation.token.secret.key="+secret,
		"--override", "ssl.keystore.password="+secret, "--override", "sasl.oauthbearer.jwks.endpoint.url=https://me:"+secret+"@127.0.0.1:1/keys?key="+secret)
	at := "--brokers=" + b.Listen
	millrace(secret, "user", "add", "alice", "--password-file", "-", at).wantError(t, 0)
	millrace("", "config", "alter", "brokers", "--set", "my.plugin.key="+secret, "--allow-unknown", at).wantError(t, 0)
	millrace("", "topic", "create", "orders", at).wantError(t, 0)
	millrace("", "produce", "orders", "--key", secret, secret, at).wantError(t, 0)
	millrace("", "group", "reset-offsets", "billing", "--topic", "orders", "--to-earliest", "--execute", at).wantError(t, 0)

	bundle := []string{"debug", "bundle", "-o", output, "--data", data, "--http", "http://scraper:" + secret + "@" + b.HTTP}
	millrace("", append(bundle, at)...).wantError(t, 0)
	files, web := readBundle(t, output), "http/"+strings.ReplaceAll(b.HTTP, ":", "_")
	for name, want := range map[string]string{
		"bundle.json": `"failed": {}`, "cluster.json": `"broker": 1`, "health.json": `"healthy"`, "topics.json": "orders", "groups.json": "billing",
		"users.json": "alice", "brokers/1/configs.json": "hidden@127.0.0.1:1/keys?hidden", "brokers/1/log-dirs.json": "orders", "log-levels.json": "warn",
		web + "/metrics.txt": "millrace_up 1", web + "/readyz.json": "ready", web + "/goroutines.txt": "goroutine profile",
		"data/meta.json": "cluster.id", "data/files.json": ".wal", "clients.json": `"clientId"`,
	} {
		if !strings.Contains(files[name], want) {
			t.Errorf("%s is %.600q, want it to have %q", name, files[name], want)
		}
	}
	for name, text := range files {
		if strings.Contains(name+text, "hunter2") || strings.Contains(text, base64.StdEncoding.EncodeToString([]byte(secret))[:12]) {
			t.Errorf("%s has a secret, want none", name)
		}
	}
	millrace("", append(bundle, at)...).wantError(t, cli.ExitExists, "already exists")

	// Without a Kafka listener, the rest is still collected.
	port, err := ports.Claim()
	if err != nil {
		t.Fatal(err)
	}
	down := []string{"--brokers=" + ports.Address(port), "--timeout=1s", "-o", output + "2"}
	millrace("", append([]string{"debug", "bundle"}, down...)...).wantError(t, cli.ExitNoBroker)
	millrace("", append([]string{"debug", "bundle", "--data", data}, down...)...).wantError(t, 0, "1 part could not be collected")
	var manifest struct{ Files []string }
	if err := json.Unmarshal([]byte(readBundle(t, output+"2")["bundle.json"]), &manifest); err != nil || len(manifest.Files) != 2 {
		t.Errorf("got the files %q (%v), want those of the data directory", manifest.Files, err)
	}
}
