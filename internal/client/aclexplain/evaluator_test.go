package aclexplain

import (
	"strings"
	"testing"

	"millrace/node/access"
)

// TestDecisionNamesAnACL checks that a decision names the deciding or the closest ACL.
func TestDecisionNamesAnACL(t *testing.T) {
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
		j := newEvaluator(entries, &access.Rules{SuperUsers: []string{"User:root", "Group:admins"}},
			access.Who{Principals: access.Principals(names[0], names[1:]), Host: c.host})
		asked := entry("", "*", c.op, access.Literal, c.topic, true)
		if got := j.decide(asked); got.Allowed != c.allowed || !strings.Contains(got.Reason, c.words) {
			t.Errorf("got %+v, want %+v", got, c)
		}
	}
}
