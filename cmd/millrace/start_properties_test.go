package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"millrace/cmd/millrace/internal/cli"
)

func writeProperties(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "server.properties")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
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

func TestClusterFileIsRefusedWithAdvice(t *testing.T) {
	file := writeProperties(t, "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:1\ncontroller.quorum.bootstrap.servers=127.0.0.1:1,127.0.0.1:2,127.0.0.1:3")
	millrace("", "start", "--data", t.TempDir(), "--http", "", "--config", file).
		wantError(t, cli.ExitUsage, "controller.quorum.voters=ID@127.0.0.1:1,ID@127.0.0.1:2,ID@127.0.0.1:3")
}
