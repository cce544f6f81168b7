package changecheck

import (
	"fmt"
	"strings"
	"testing"

	"millrace/internal/api/adminapi"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

// acl parses "allow|deny USER OPERATION RESOURCE [HOST]".
func acl(t testing.TB, text string) access.Entry {
	t.Helper()
	words := append(strings.Fields(text), access.Anywhere)
	entries, err := (&admin.ACLRequest{Host: words[4]}).Entries(words[1], words[2], words[3], words[0] == "allow")
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	return entries[0]
}

func acls(t testing.TB, list string) (all []access.Entry) {
	for text := range strings.SplitSeq(list, ",") {
		if text != "" {
			all = append(all, acl(t, text))
		}
	}
	return all
}

// checkerOf returns a checker that needs no cluster.
func checkerOf(current []access.Entry, settings adminapi.AccessSettings, who ...string) *Checker {
	return &Checker{Snapshot: &Snapshot{ACLs: current}, hasInfo: true, users: &knownUsers{},
		info: &adminapi.AccessInfo{Client: &access.Who{Principals: who, Host: "10.0.0.1"}, Settings: &settings}}
}

func TestPrincipalsThatMatchNobody(t *testing.T) {
	for user, valid := range map[string]bool{
		"bob": true, "User:bob": true, "*": true, "Group:data engineers": true, "CN=*.example.com,O=A B": true,
		"spiffe://example.com/a": true, "system:serviceaccount:a:b": true, "Jos\u00e9": true,
		"User: bob": false, "bob ": false, "User :bob": false, "user:bob": false, "User:User:bob": false, "User:": false,
		"Group: eng": false, "bob\u200b": false, "team-*": false, "Group:*": false, "group:eng": false,
	} {
		entries, err := (&admin.ACLRequest{Host: access.Anywhere}).Entries(user, "read", "orders", false)
		if err != nil {
			t.Fatalf("%q: got %v, want entries that can be removed", user, err)
		}
		c := checkerOf(nil, adminapi.AccessSettings{ReadsGroups: true}, "User:ops")
		if _, err := c.Approve(t.Context(), Consent{}, Additions(entries)...); (err == nil) != valid {
			t.Errorf("%q: got %v, want valid=%t", user, err, valid)
		}
		warnings, err := c.Approve(t.Context(), Consent{}, &ACL{Entry: entries[0], Imported: true})
		if err != nil || (len(warnings) == 0) != valid {
			t.Errorf("importing %q: got %q and %v, want no error, and a warning: %t", user, warnings, err, !valid)
		}
	}
}

func TestRemovalsThatWidenAccess(t *testing.T) {
	for _, c := range []struct {
		removed, stays  string
		lenient, widens bool
	}{
		{"allow bob read a", "", false, false},
		{"allow bob read a", "", true, true},
		{"allow bob read a", "allow eve write a", true, false},
		{"allow bob read a*", "deny eve write *", true, false},
		{"allow bob read a*", "allow eve write ab", true, true},
		{"allow bob read *", "allow eve write a*", true, true},
		{"allow bob read subject:a", "", true, false},
		{"deny bob read pay-s", "allow bob read pay-*", false, true},
		{"deny bob read pay-*", "allow bob read pay-s", false, true},
		{"deny bob read *", "allow * all pay-*", false, true},
		{"deny bob describe a", "allow bob write a", false, true},
		{"deny bob read a", "allow Group:eng read a", false, true},
		{"deny Group:eng all a", "allow bob read a 10.0.0.0/8", false, true},
		{"deny * read a 10.0.0.1", "allow bob read a", false, true},
		{"deny bob write subject:a-value", "allow bob write a", false, true},
		{"deny bob read a", "allow eve read a", false, false},
		{"deny bob read subject:a-value", "allow bob read a", false, false},
		{"deny bob write group:a", "allow bob all group:a", false, false},
		{"deny bob read a", "allow bob write a", false, false},
		{"deny bob read a", "allow bob read group:a", false, false},
		{"deny bob read a 10.0.0.1", "allow bob read a 10.0.0.2", false, false},
		{"deny bob read a", "allow bob read a,deny * all a*", false, false},
		{"deny bob read a,allow bob read a*", "", false, false},
		{"deny bob write subject:a-value", "allow eve write a", false, false},
	} {
		for _, named := range []bool{false, true} {
			var changes []Change
			for _, e := range acls(t, c.removed) {
				changes = append(changes, &ACL{Entry: e, Remove: true, Named: named && !e.Allow})
			}
			settings := adminapi.AccessSettings{AllowsEveryone: c.lenient, SuperUsers: []string{"User:ops"}}
			_, err := checkerOf(acls(t, c.removed+","+c.stays), settings, "User:ops").Approve(t.Context(), Consent{},
				changes...)
			askedFor := named && strings.HasPrefix(c.removed, "deny")
			if want := c.widens && !askedFor; (err != nil) != want {
				t.Errorf("%+v, named=%t: got %v, want a refusal: %t", c, named, err, want)
			}
		}
	}
}

func TestLockoutOfAKnownCaller(t *testing.T) {
	for _, c := range []struct {
		current, added, removed string
		lenient, locks          bool
	}{
		{"allow ops all cluster", "", "allow ops all cluster", false, true},
		{"allow Group:sre all cluster", "", "allow Group:sre all cluster", false, true},
		{"allow ops all cluster,allow Group:sre all cluster", "", "allow ops all cluster", false, false},
		{"allow ops all cluster,allow bob all cluster", "", "allow bob all cluster", false, false},
		{"allow ops all cluster", "allow * all cluster", "allow ops all cluster", false, false},
		{"allow ops all cluster", "deny * alter cluster 10.0.0.0/8", "", false, true},
		{"allow ops all cluster", "deny * alter cluster 10.0.0.2", "", false, false},
		{"allow ops all cluster", "deny ops all *", "", false, false},
		{"", "allow bob describe cluster", "", true, true},
		{"", "allow ops all cluster", "", true, false},
	} {
		changes := Additions(acls(t, c.added))
		for _, e := range acls(t, c.removed) {
			changes = append(changes, &ACL{Entry: e, Remove: true})
		}
		checker := checkerOf(acls(t, c.current), adminapi.AccessSettings{AllowsEveryone: c.lenient}, "User:ops",
			"Group:sre")
		if _, err := checker.Approve(t.Context(), Consent{}, changes...); (err != nil) != c.locks {
			t.Errorf("%+v: got %v, want a refusal: %t", c, err, c.locks)
		}
	}
}

// Kafka does not disclose the groups of a caller with a token, which may have its permissions through any of them.
func TestGroupACLsCanLockOutAToken(t *testing.T) {
	ops, denial := acl(t, "allow Group:ops all cluster"), acl(t, "deny Group:interns all cluster")
	other := acl(t, "allow Group:eng all cluster")
	for _, c := range []struct {
		caller string
		change *ACL
		after  access.Entries
		want   bool
	}{
		{"", &ACL{Entry: ops, Remove: true}, access.Of(other), true},
		{"", &ACL{Entry: denial}, access.Of(ops, denial), true},
		{"", &ACL{Entry: other}, access.Of(ops, other), false},
		{"User:bob", &ACL{Entry: denial}, access.Of(ops, denial), false},
	} {
		checker := Checker{Caller: Caller{Principal: c.caller}}
		transition := &aclTransition{before: access.Of(ops), after: c.after}
		if got := checker.mayTakeAway(c.change, toAdminister[0], transition); got != c.want {
			t.Errorf("%v for the caller %q: got %t, want %t", c.change, c.caller, got, c.want)
		}
	}
}

// BenchmarkCheckRemovals removes a DENY of each user, beside as many grants. The time for each must not grow with their
// number.
func BenchmarkCheckRemovals(b *testing.B) {
	for _, n := range []int{2_500, 10_000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			var current []access.Entry
			var changes []Change
			for i := range n {
				current = append(current, acls(b, fmt.Sprintf("deny u%d read t,allow u%d write t", i, i))...)
				changes = append(changes, &ACL{Entry: current[2*i], Remove: true})
			}
			for b.Loop() {
				checker := checkerOf(current, adminapi.AccessSettings{}, "User:ops")
				if _, err := checker.Approve(b.Context(), Consent{}, changes...); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*n), "ns/ACL")
		})
	}
}

func TestDoubts(t *testing.T) {
	deny := func(user string) Change {
		return &ACL{Entry: access.Entry{Principal: "User:" + user, Host: access.Anywhere, Resource: access.Topic,
			Pattern: access.Literal, Name: "orders", Operation: access.Read}}
	}
	retention := func(ms string) Change { return NewTopicConfigs("a", map[string]*string{"retention.ms": &ms})[0] }
	created := &User{Name: "carol", New: true, Password: "x", Mechanisms: Mechanisms}
	for name, c := range map[string]struct {
		changes  []Change
		complete bool
		want     int
	}{
		"a known user":               {[]Change{deny("bob")}, true, 0},
		"a missing user, twice":      {[]Change{deny("carol"), deny("carol")}, true, 1},
		"a user of the same file":    {[]Change{deny("carol"), created}, true, 0},
		"a user with a token":        {[]Change{deny("carol")}, false, 0},
		"another case beside tokens": {[]Change{deny("Bob")}, false, 1},
		"a certificate's name":       {[]Change{deny("CN=a,O=b")}, false, 0},
		"days as milliseconds":       {[]Change{retention("30")}, true, 1},
		"30 days in seconds":         {[]Change{retention("2592000")}, true, 1},
		"usual times": {[]Change{retention("1000"), retention("18000"), retention("604800000"), retention("-1")},
			true, 0},
	} {
		checker := checkerOf(nil, adminapi.AccessSettings{}, "User:admin")
		checker.users = &knownUsers{[]string{"bob"}, c.complete}
		warnings, err := checker.Approve(t.Context(), Consent{}, c.changes...)
		if err != nil || len(warnings) != c.want || len(Doubts(c.changes)) != c.want {
			t.Errorf("%s: got %q, %v, want %d doubts", name, warnings, err, c.want)
		}
	}
}
