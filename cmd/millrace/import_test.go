package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/cmd/millrace/internal/cli"
	"millrace/node/config"
)

func startGuarded(t *testing.T, args ...string) *ownBroker {
	return startBroker(t, append(args, "--override", "authorizer.class.name="+config.StandardAuthorizer, "--override", "super.users=User:ANONYMOUS")...)
}

// savedByPowerShell writes text as UTF-16 with a byte-order mark and CRLF, and returns the file's name.
func savedByPowerShell(t *testing.T, text string) string {
	var raw []byte
	for _, unit := range utf16.Encode([]rune("\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"))) {
		raw = append(raw, byte(unit), byte(unit>>8))
	}
	name := filepath.Join(t.TempDir(), "saved.json")
	if err := os.WriteFile(name, raw, 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestACLsExportAndImport(t *testing.T) {
	at := "--brokers=" + startGuarded(t).Listen
	millrace("", "acl", "allow", "Zoë\u202e\x1b", "consume", "logs-*", "--group", "*", at).wantError(t, 0)
	millrace("", "acl", "deny", "bob", "describe-configs", "cluster", "--host", "10.0.0.0/8", at).wantError(t, 0)
	exported := millrace("", "acl", "export", at).out
	file := savedByPowerShell(t, exported)
	millrace(`{"entries":[]}`, "acl", "import", "-", "--replace", at).wantError(t, 0)
	millrace("", "acl", "allow", "eve", "read", "orders", at).wantError(t, 0)
	before := millrace("", "acl", "export", at).out

	for _, c := range [][2]string{
		{"", "is empty"}, {"{}", `"entries" is missing`}, {"[]", "want a JSON object"}, {exported[:len(exported)/2], "ends in the middle"},
		{exported + exported, "more text follows"}, {"{\n\"entries\": [,]}", "line 2"},
		{strings.Replace(exported, `"host"`, `"hosts"`, 1), `unknown field "hosts"`},
		{strings.Replace(exported, `"10.0.0.0/8"`, `""`, 1), `entry 4: "host" is missing`},
		{strings.Replace(exported, `"10.0.0.0/8"`, `"db.example"`, 1), "entry 4: host"},
		{strings.Replace(exported, `"DENY"`, `"DENIED"`, 1), `entry 4: permission "DENIED"`},
		{strings.Replace(exported, `"PREFIXED"`, `"MATCH"`, 1), `pattern "MATCH"`},
	} {
		millrace(c[0], "acl", "import", "-", "--replace", at).wantError(t, cli.ExitUsage, "standard input", c[1])
	}
	impossible := strings.Replace(exported, `"logs-"`, `"logs\n"`, 1)
	millrace(impossible, "acl", "import", "-", at).wantError(t, cli.ExitUsage, `"logs\n"`, "never match")
	millrace("", "acl", "deny", "User: eve", "read", "orders", at).wantError(t, cli.ExitUsage, "never match")
	spaced := strings.ReplaceAll(exported, "User:", "User: ")
	millrace(spaced, "acl", "import", "-", "--dry-run", at).wantOutput(t, "would add 4 ACLs")
	millrace("", "acl", "deny", "eve", "read", "orders,bills", at).wantError(t, cli.ExitUsage, "never match")
	if r := millrace("", "acl", "import", file, "--replace", "--dry-run", at); !strings.HasSuffix(r.out, "would remove: eve may READ topic orders\nwould add 4 ACLs, would remove 1, 0 unchanged\n") {
		t.Errorf("got %+v, want four ACLs to add and one to remove", r)
	}
	millrace("", "acl", "export", at).want(t, 0, before)

	millrace("", "acl", "import", file, at).wantError(t, 0)
	millrace("", "acl", "import", file, "--replace", at).want(t, 0, "removed: eve may READ topic orders\nadded 0 ACLs, removed 1, 4 unchanged\n")
	millrace("", "acl", "export", at).want(t, 0, exported)

	// Kafka's tools can create such an ACL.
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.TrimPrefix(at, "--brokers=")))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	acl := kadm.NewACLs().Allow("User:eve").Topics("a\nb", "a b").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpRead)
	if _, err := kadm.NewClient(client).CreateACLs(t.Context(), acl); err != nil {
		t.Fatal(err)
	}
	millrace(millrace("", "acl", "export", at).out, "acl", "import", "-", at).want(t, 0, "added 0 ACLs, removed 0, 6 unchanged\n")
	millrace("", "acl", "remove", "eve", "read", "a b", at).wantError(t, 0)
	millrace("", "acl", "import", file, "--replace", at).wantError(t, 0)
	millrace("", "acl", "export", at).want(t, 0, exported)
}

func TestQuotasExportAndImport(t *testing.T) {
	at := "--brokers=" + startGuarded(t).Listen
	millrace("", "quota", "set", "--user", "bob", "--each-client-id", "--produce", "10MB", "--requests", "12.5", at).wantError(t, 0)
	millrace("", "quota", "set", "--ip", "10.0.0.7", "--connections", "20", at).wantError(t, 0)
	exported := millrace("", "quota", "export", at).out
	file := savedByPowerShell(t, exported)
	millrace(`{"quotas":[]}`, "quota", "import", "-", "--replace", at).wantError(t, 0)
	millrace("", "quota", "set", "--user", "bob", "--each-client-id", "--produce", "1MB", "--consume", "1MB", at).wantError(t, 0)
	before := millrace("", "quota", "export", at).out

	const valid = `{"quotas":[{"entity":[{"type":"user","name":"a"}],"quotas":{"producer_byte_rate":5}},`
	for _, c := range []struct {
		second, want string
		exit         int
	}{
		{`{"entity":[{"type":"user"}],"quotas":{"producer_byte_rate":5}}`, "entry 2: each part", cli.ExitUsage},
		{`{"entity":[{"type":"user","name":"a"}],"quotas":{"consumer_byte_rate":5}}`, "entries 1 and 2", cli.ExitUsage},
		{`{"entity":[{"type":"user","name":"b"}],"quotas":{"producer_byte_rate":"5MB"}}`, "cannot be a JSON string", cli.ExitUsage},
		{`{"entity":[{"type":"user","name":"b"}],"quotas":{"produce":5}}`, "user b: Invalid configuration key produce", cli.ExitRefused},
		{`{"entity":[{"type":"user","name":"b"}],"quotas":{"producer_byte_rate":-5}}`, "greater than 0", cli.ExitRefused},
	} {
		millrace(valid+c.second+"]}", "quota", "import", "-", "--replace", at).wantError(t, c.exit, c.want)
	}
	if r := millrace("", "quota", "import", file, "--replace", "--dry-run", at); !strings.HasSuffix(r.out, "consume 1 MB/s\nwould set 3 quotas, would remove 1, 0 unchanged\n") {
		t.Errorf("got %+v, want three quotas to set and one to remove", r)
	}
	millrace("", "quota", "export", at).want(t, 0, before)

	millrace("", "quota", "import", file, "--replace", at).wantError(t, 0)
	millrace("", "quota", "import", file, at).want(t, 0, "set 0 quotas, removed 0, 3 unchanged\n")
	millrace("", "quota", "export", at).want(t, 0, exported)
}
