package main

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
	"millrace/internal/client/admin"
)

func TestConfigCommands(t *testing.T) {
	at := "--brokers=" + testBroker(t)
	topic := testTopic(t)
	if r := millrace("", "topic", "create", topic, "--config", "retention.ms=5000", at); r.code != cli.ExitOK {
		t.Fatal(r.err)
	}
	millrace("", "topic", "create", topic+"x", "--config", "retention.mss=5000", at).wantError(t, cli.ExitRefused,
		"Unknown topic config name: retention.mss", "did you mean retention.ms?")
	millrace("", "config", "alter", "topic", topic, "--append", "cleanup.policy=compact", "--delete", "retention.ms", at).want(t, cli.ExitOK,
		"changed 2 configs of topic "+topic+"\n")
	millrace("", "config", "alter", "topic", topic, "--set", "segment.ms=1", "--dry-run", at).want(t, cli.ExitOK,
		"would change 1 config of topic "+topic+"\n")
	millrace("", "config", "describe", "topic", topic, at).want(t, cli.ExitOK,
		"CONFIG          VALUE           TYPE  SOURCE\ncleanup.policy  delete,compact  list  set for the topic\n")
	var described admin.ResourceConfigs
	r := millrace("", "config", "describe", "topic", topic, "--all", "--json", at)
	if err := json.Unmarshal([]byte(r.out), &described); err != nil || len(described.Configs) < 33 {
		t.Errorf("%d configs, %v", len(described.Configs), err)
	}
	var listed struct{ Resources []admin.ResourceConfigs }
	r = millrace("", "config", "list", "topic", "--json", at)
	if err := json.Unmarshal([]byte(r.out), &listed); err != nil || !slices.ContainsFunc(listed.Resources, func(d admin.ResourceConfigs) bool { return d.Name == topic }) {
		t.Errorf("%s, %v", r.out, err)
	}
	for _, c := range []struct {
		args  string
		code  int
		words string
	}{
		{"alter topic " + topic + " --set retention.ms=abc", cli.ExitRefused, "Not a number of type LONG"},
		{"alter topic " + topic + " --set clenup.policy=compact", cli.ExitRefused, "did you mean cleanup.policy?"},
		{"alter topic " + topic, cli.ExitUsage, "nothing to change"},
		{"alter topic " + topic + " --set retention.ms", cli.ExitUsage, "not NAME=VALUE"},
		{"describe topic not-there", cli.ExitNotFound, "does not exist"},
		{"describe topic", cli.ExitUsage, "name is missing"},
		{"describe brokers 1", cli.ExitUsage, "broker 1"},
		{"describe table x", cli.ExitUsage, "one of topic, broker"},
	} {
		millrace("", append(append([]string{"config"}, strings.Fields(c.args)...), at)...).wantError(t, c.code, c.words)
	}
	if r := millrace("", "config", "names", "topic"); !strings.Contains(r.out, "\nretention.ms\n  long, default 604800000\n") {
		t.Errorf("names: %s%s", r.out, r.err)
	}
}

func TestStartSuggestsNames(t *testing.T) {
	millrace("", "start", "--lisen", "x").wantError(t, cli.ExitUsage, "did you mean --listen?")
	millrace("", "start", "--override", "log.retenton.ms=5").wantError(t, cli.ExitUsage, "did you mean log.retention.ms?")
	file := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(file, []byte("log.retenton.ms=5\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	millrace("", "start", "--config", file).wantError(t, cli.ExitUsage, "did you mean log.retention.ms?") // a unit does not start it again
}

func TestUnknownBrokerConfigsAreRefused(t *testing.T) {
	t.Parallel()
	b := startBroker(t)
	for change, want := range map[string]string{
		"brokers --set retention.ms=-1":                 "did you mean log.retention.ms?",
		"broker 1 --set log.retention.mss=-1 --dry-run": "did you mean log.retention.ms?",
		"brokers --append cleanup.policy=compact":       "did you mean log.cleanup.policy?",
		"brokers --delete retention.ms":                 "did you mean log.retention.ms?",
		"brokers --set group.share.anything=1":          "--allow-unknown",
		"brokers --set my.plugin=1":                     "--allow-unknown",
	} {
		b.ask("config alter "+change).wantError(t, cli.ExitUsage, "unknown broker config", want)
	}
	b.must(t, "config alter brokers --set min.insync.replicas=1 --set num.io.threads=4",
		"config alter brokers --set retention.ms=-1 --allow-unknown", "config alter brokers --delete retention.ms")
}
