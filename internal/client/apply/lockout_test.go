package apply

import (
	"testing"

	"millrace/node/access"
)

// A caller with a token may have its permissions through any group.
func TestGroupACLsCanLockOutAToken(t *testing.T) {
	ops := access.Entry{Resource: access.Cluster, Pattern: access.Literal, Name: access.ClusterName,
		Principal: "Group:ops", Host: access.Anywhere, Operation: access.All, Allow: true}
	denial, other := ops, ops
	denial.Principal, denial.Allow = "Group:interns", false
	other.Principal = "Group:eng"
	for _, c := range []struct {
		caller string
		change *Change
		after  access.Entries
		want   bool
	}{
		{"", &Change{Action: Delete, found: &found{acl: ops}}, access.Of(other), true},
		{"", &Change{Action: Create, item: &item{acl: denial}}, access.Of(ops, denial), true},
		{"", &Change{Action: Create, item: &item{acl: other}}, access.Of(ops, other), false},
		{"User:bob", &Change{Action: Create, item: &item{acl: denial}}, access.Of(ops, denial), false},
	} {
		cluster := Cluster{Caller: Caller{Principal: c.caller}}
		if got := cluster.takesAway(c.change, essential[0], access.Of(ops), c.after); got != c.want {
			t.Errorf("%s for the caller %q: got %t, want %t", c.change.Subject(), c.caller, got, c.want)
		}
	}
}
