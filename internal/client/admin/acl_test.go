package admin

import (
	"strings"
	"testing"

	"millrace/node/access"
)

// TestEntriesOfActions checks the ACLs that command-line actions expand to.
func TestEntriesOfActions(t *testing.T) {
	for _, c := range []struct {
		words string
		allow bool
		o     ACLRequest
		want  string
	}{
		{"bob consume orders", true, ACLRequest{Group: "app"}, "bob may READ topic orders|bob may DESCRIBE topic orders|bob may READ group app"},
		{"bob consume orders", false, ACLRequest{}, "bob may not READ topic orders"},
		{"bob produce logs-*", true, ACLRequest{Create: true, TransactionalID: "t*"}, "bob may WRITE topics with prefix logs-|bob may DESCRIBE topics with prefix logs-|" +
			"bob may CREATE topics with prefix logs-|bob may WRITE transactional ids with prefix t|bob may DESCRIBE transactional ids with prefix t"},
		{"* Describe_Configs *", true, ACLRequest{}, "everybody may DESCRIBE_CONFIGS all topics"},
		{"Group:eng alter cluster", true, ACLRequest{Host: "10.0.0.0/8"}, "Group:eng may ALTER the cluster from 10.0.0.0/8"},
		{"a:b read group:x:y*", true, ACLRequest{Literal: true}, "a:b may READ group x:y*"},
		{"bob read", true, ACLRequest{}, "name is missing"},
		{"bob read group:", true, ACLRequest{}, "name is missing"},
		{"bob write orders", true, ACLRequest{Group: "app"}, "--group requires consume"},
		{"bob eat orders", true, ACLRequest{}, `unknown operation "eat"`},
		{"bob read orders", true, ACLRequest{Host: "localhost"}, "never match"},
	} {
		words := append(strings.Fields(c.words), "")
		if c.o.Host == "" {
			c.o.Host = access.Anywhere
		}
		all, err := c.o.Entries(words[0], words[1], words[2], c.allow)
		var got []string
		for i := range all {
			got = append(got, DescribeACL(&all[i]))
		}
		if said := strings.Join(got, "|"); (err == nil && said != c.want) || (err != nil && !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %s, %v; want %s", c.words, said, err, c.want)
		}
	}
}

// TestPatterns checks that patterns round-trip.
func TestPatterns(t *testing.T) {
	for _, text := range []string{"topic:orders", "topic:logs-*", "topic:*", "group:a:b", "transactional-id:x", "user:bob", "cluster"} {
		if p, err := parsePattern(text, false); err != nil || p.String() != text {
			t.Errorf("%s: %v, %v", text, p, err)
		}
	}
}

// TestExplainACLs checks that a decision names the deciding or the closest ACL.
func TestExplainACLs(t *testing.T) {
	entry := func(principal, host string, op access.Operation, how access.Pattern, name string, allow bool) access.Entry {
		return access.Entry{Resource: access.Topic, Pattern: how, Name: name, Principal: principal, Host: host, Operation: op, Allow: allow}
	}
	entries := []access.Entry{
		entry("User:bob", "*", access.Read, access.Prefixed, "logs-", true),
		entry("User:bob", "10.0.0.0/8", access.Read, access.Literal, "logs-secret", false),
		entry("User:bob", "10.0.0.1", access.Write, access.Literal, "orders", true),
		entry("User:alice", "*", access.Delete, access.Literal, "orders", true),
		entry("Group:guests", "*", access.Read, access.Literal, "logs-pay", false),
	}
	for _, c := range []struct {
		user, host string
		op         access.Operation
		topic      string
		allowed    bool
		words      string
	}{
		{"bob", "*", access.Read, "logs-1", true, "matching ACL: bob may READ topics with prefix logs-"},
		{"bob", "*", access.Describe, "logs-1", true, "matching ACL: bob may READ"},
		{"bob", "*", access.Read, "logs-secret", true, "a host-specific ACL differs: bob may not READ topic logs-secret from 10.0.0.0/8"},
		{"bob", "10.1.1.1", access.Read, "logs-secret", false, "matching ACL: bob may not READ"},
		{"bob", "10.0.0.2", access.Write, "orders", false, "closest ACL, with a different address: bob may WRITE topic orders from 10.0.0.1"},
		{"bob", "*", access.Write, "logs-1", false, "closest ACL, with a different operation"},
		{"bob", "*", access.Read, "Logs-1", false, "closest ACL, with a different name"},
		{"bob", "*", access.Delete, "orders", false, "closest ACL, with a different user: alice may DELETE"},
		{"carol", "*", access.Alter, "nothing", false, "no ACL allows it"},
		{"bob", "*", access.Read, "logs-pay", true, "for a member of a group, an ACL differs: Group:guests may not READ"},
		{"bob guests", "*", access.Read, "logs-pay", false, "matching ACL: Group:guests may not READ"},
		{"bob guests admins", "*", access.Read, "logs-pay", true, "Group:admins is listed in super.users"},
		{"root", "*", access.Alter, "nothing", true, "super.users"},
	} {
		names := strings.Fields(c.user) // the user, then its groups
		j := evaluator{entries: entries, rules: access.Rules{SuperUsers: []string{"User:root", "Group:admins"}},
			principal: access.Who{Principals: access.Principals(names[0], names[1:]), Host: c.host}}
		asked := entry("", "*", c.op, access.Literal, c.topic, true)
		if got := j.decide(&asked); got.Allowed != c.allowed || !strings.Contains(got.Reason, c.words) {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}

func TestPrincipalsThatMatchNobody(t *testing.T) {
	for user, valid := range map[string]bool{
		"bob": true, "User:bob": true, "*": true, "Group:data engineers": true, "CN=*.example.com,O=A B": true,
		"spiffe://example.com/a": true, "system:serviceaccount:a:b": true, "Jos\u00e9": true,
		"User: bob": false, "bob ": false, "User :bob": false, "user:bob": false, "User:User:bob": false, "User:": false,
		"Group: eng": false, "bob\u200b": false, "team-*": false, "Group:*": false,
	} {
		entries, err := (&ACLRequest{Host: access.Anywhere}).Entries(user, "read", "orders", false)
		if err != nil {
			t.Fatalf("%q: got %v, want entries that can be removed", user, err)
		}
		if err := CheckNewACLs(entries); (err == nil) != valid {
			t.Errorf("%q: got %v, want valid=%t", user, err, valid)
		}
	}
}
