package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"millrace/cmd/millrace/internal/cli"
)

// name is one that no other test uses, for brokers that are kept.
func newName(t *testing.T) string {
	return fmt.Sprintf("%s-%d", strings.ToLower(t.Name()), time.Now().UnixNano())
}

func TestUsers(t *testing.T) {
	at, name := "--brokers="+testBroker(t), newName(t)
	r := millrace("", "user", "add", name, at)
	if !strings.HasPrefix(r.out, "added user "+name+"; the password, shown only once, is ") || r.code != cli.ExitOK {
		t.Fatalf("%+v", r)
	}
	millrace("", "user", "add", name, at).wantError(t, cli.ExitExists, name, "user password")
	millrace("geheim\r\n", "user", "password", name, "--password-file", "-", "--mechanism", "SCRAM-SHA-256", at).want(t, 0, "changed the password of user "+name+"\n")
	millrace("a\nb\n", "user", "password", name, "--password-file", "-", at).wantError(t, cli.ExitUsage, "single non-empty line")
	millrace("", "user", "add", name+"-2", "--mechanism", "PLAIN", at).wantError(t, cli.ExitUsage, "SCRAM-SHA-512")
	if r := millrace("", "user", "list", "--json", at); !strings.Contains(r.out, `{"user":"`+name+`","mechanisms":["SCRAM-SHA-256","SCRAM-SHA-512"]}`) {
		t.Fatalf("%+v", r)
	}
	millrace("", "user", "delete", name, at).want(t, 0, "deleted user "+name+"\n")
	millrace("", "user", "delete", name, at).wantError(t, cli.ExitNotFound, name)
	millrace("", "user", "password", name, at).wantError(t, cli.ExitNotFound, name)
}

func TestRights(t *testing.T) {
	at, name := "--brokers="+testBroker(t), newName(t)
	millrace("", "acl", "allow", name, "consume", "orders", "--group", "app", at).
		want(t, 0, "added: "+name+" may READ topic orders\nadded: "+name+" may DESCRIBE topic orders\nadded: "+name+" may READ group app\n")
	if r := millrace("", "acl", "explain", name, "consume", "orders", "--group", "apple", at); r.code != cli.ExitOK ||
		!strings.Contains(r.out, name+" may READ topic orders\n") ||
		!strings.Contains(r.out, name+" may not READ group apple\n  no ACL allows it; closest ACL, "+
			"with a different name") {
		t.Fatalf("%+v", r)
	}
	if r := millrace("", "acl", "list", name, "--on", "group:app", "--json", at); !strings.Contains(r.out, `"operation":"READ","resource":"GROUP","pattern":"LITERAL","name":"app"`) || strings.Contains(r.out, "TOPIC") {
		t.Fatalf("%+v", r)
	}
	millrace("", "acl", "remove", name, "read", "orders", at).want(t, 0, "removed: "+name+" may READ topic orders\n")
	millrace("", "acl", "remove", name, "read", "orders", at).wantError(t, cli.ExitNotFound, "no matching ACL")
	millrace("", "acl", "remove", name, at).wantError(t, cli.ExitUsage, "--all")
	if r := millrace("", "acl", "remove", name, "--all", at); strings.Count(r.out, "removed: ") != 2 {
		t.Fatalf("%+v", r)
	}
}

func TestQuotas(t *testing.T) {
	at, name := "--brokers="+testBroker(t), newName(t)
	millrace("", "quota", "set", "--user", name, "--client-id", "shop", "--produce", "10MB", "--requests", "50", at).
		want(t, 0, "set 2 quotas of user "+name+" with client-id shop\n")
	if r := millrace("", "quota", "list", at); !strings.Contains(r.out, "user "+name+" with client-id shop  produce 10 MB/s, requests 50%\n") {
		t.Fatalf("%+v", r)
	}
	millrace("", "quota", "remove", "--client-id", "shop", "--user", name, at).want(t, 0, "removed 2 quotas of user "+name+" with client-id shop\n")
	millrace("", "quota", "remove", "--client-id", "shop", "--user", name, at).wantError(t, cli.ExitNotFound, name)
	millrace("", "quota", "set", "--user", name, at).wantError(t, cli.ExitUsage, "specify a quota")
}
