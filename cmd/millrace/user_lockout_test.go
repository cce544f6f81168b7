package main

import (
	"os"
	"path/filepath"
	"testing"

	broker "millrace"
	"millrace/cmd/millrace/internal/cli"
	"millrace/node/config"
)

func TestOnlyAdministratorIsWarned(t *testing.T) {
	b, err := broker.Start(t.Context(), broker.Options{Dir: t.TempDir(), Properties: map[string]string{
		"listeners": "SASL_PLAINTEXT://127.0.0.1:0", "sasl.enabled.mechanisms": "PLAIN",
		"sasl.jaas.config":      `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="a password";`,
		"authorizer.class.name": config.StandardAuthorizer, "super.users": "User:admin"}})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	file := filepath.Join(t.TempDir(), "admin.properties")
	if err := os.WriteFile(file, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.username=admin\nsasl.password=a password\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	admin := func(args ...string) result {
		return millrace("a password\n", append(args, "--brokers", b.Addr(), "--client-config", file)...)
	}
	admin("user", "add", "admin", "--password-file", "-")
	admin("user", "add", "shop")
	admin("user", "delete", "admin").wantError(t, cli.ExitRefused, "only administrator", "--allow-lockout")
	admin("user", "delete", "admin", "--force").want(t, cli.ExitOK, "deleted user admin\n")
	admin("user", "add", "admin", "--password-file", "-")
	admin("acl", "allow", "shop", "all", "cluster")
	admin("user", "delete", "admin").want(t, cli.ExitOK, "deleted user admin\n")
}
