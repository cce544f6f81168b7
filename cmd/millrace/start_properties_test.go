package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

func writeProperties(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func writeProperties2(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestOverrideTakesWhatAFileTakes(t *testing.T) {
	file := writeProperties2(t, "num.partitions=many\nmy.plugin.size=1\nmillrace.secret.file= \t\nbroker.rack=a \n")
	o := startOptions{data: t.TempDir(), listen: "127.0.0.1:9092", nodeID: -1, nodes: 1, config: file, overrides: []string{
		"num.partitions=2", "my.plugin.size=2", "inter.broker.protocol.version=3.9", "unstable.api.versions.enable=false",
		"zookeeper.connection.timeout.ms=1", "config.providers.file.class=a.B", "producer.id.expiration.check.interval.ms=1",
	}}
	all, err := o.setups()
	if err != nil {
		t.Fatal(err)
	}
	if p := all[0].config.Properties; p["num.partitions"] != "2" || p["broker.rack"] != "a" {
		t.Errorf("got %q, want num.partitions=2 and broker.rack=a", p)
	}
}

// TestProvidersConfigureABroker resolves a number and a password, and looks for the password in what the broker shows.
func TestProvidersConfigureABroker(t *testing.T) {
	const password = "hunter2-hunter2"
	t.Setenv("TEST_PARTITIONS", "7")
	secrets := filepath.ToSlash(writeProperties(t, "key="+password))
	providers := "config.providers=env,file\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" +
		"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
	b := startBroker(t, "--log-level", "debug", "--config",
		writeProperties(t, providers+"num.partitions=${env:TEST_PARTITIONS}\ndelegation.token.secret.key=${file:"+secrets+":key}\n"))
	described := millrace("", "config", "describe", "broker", "1", "--all", "--json", "--brokers", b.Listen)
	if shown := described.out + described.err + b.err.String(); !strings.Contains(shown, "delegation.token.secret.key") || strings.Contains(shown, password) {
		t.Errorf("got %q, want the secret's name and not its value", shown)
	}
	if table := millrace("", "config", "describe", "broker", "1", "--all", "--brokers", b.Listen).out; !regexp.MustCompile(`(?m)^num.partitions +7 `).MatchString(table) {
		t.Errorf("got %s, want num.partitions 7", table)
	}

}

func TestProviderErrorsHideSecrets(t *testing.T) {
	const password = "hunter2-hunter2"
	secrets := filepath.ToSlash(writeProperties2(t, "key="+password))
	providers := "config.providers=file\nconfig.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
	broken := writeProperties2(t, providers+"listeners=SASL_PLAINTEXT://127.0.0.1:0\nsasl.enabled.mechanisms=PLAIN\nsasl.jaas.config=${file:"+secrets+":key} required;")
	o := startOptions{data: t.TempDir(), listen: "127.0.0.1:9092", nodeID: -1, nodes: 1, config: broken}
	if _, err := o.setups(); err == nil || strings.Contains(err.Error(), password) {
		t.Errorf("got %v, want an error without the password", err)
	}
}

func TestClusterFileIsRefusedWithAdvice(t *testing.T) {
	file := writeProperties(t, "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:1\ncontroller.quorum.bootstrap.servers=127.0.0.1:1,127.0.0.1:2,127.0.0.1:3")
	millrace("", "start", "--data", t.TempDir(), "--http", "", "--config", file).
		wantError(t, exitUsage, "controller.quorum.voters=ID@127.0.0.1:1,ID@127.0.0.1:2,ID@127.0.0.1:3")
}

// TestPackagedPropertiesAllowSecure combines --secure with the file that the deb and the rpm install.
func TestPackagedPropertiesAllowSecure(t *testing.T) {
	o := startOptions{secure: secureFiles(t), data: t.TempDir(), listen: "127.0.0.1:9092", nodeID: -1, nodes: 1,
		config: filepath.Join("..", "..", "..", "dev", "dist", "files", "server.properties")}
	if _, err := o.setups(); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}
