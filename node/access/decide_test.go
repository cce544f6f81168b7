package access

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// model decides without any index, from Kafka's rules as they are written down.
func model(r *Rules, list []Entry, who *Who, to Operation, on Resource, name string) bool {
	for _, p := range who.Principals {
		if slices.Contains(r.SuperUsers, p) {
			return true
		}
	}
	touched, allowed, denied := false, false, false
	for _, e := range list {
		same := (e.Pattern == Literal && (e.Name == name || e.Name == "*")) || (e.Pattern == Prefixed && strings.HasPrefix(name, e.Name))
		if e.Resource != on || !same {
			continue
		}
		touched = true
		host := e.Host == "*" || e.Host == who.Host
		if p, err := netip.ParsePrefix(e.Host); err == nil {
			host = p.Contains(netip.MustParseAddr(who.Host))
		}
		possibleMember := !e.Allow && strings.HasPrefix(e.Principal, "Group:") && slices.Contains(who.Principals, UnknownGroups)
		if !host || (e.Principal != "User:*" && !slices.Contains(who.Principals, e.Principal) && !possibleMember) {
			continue
		}
		operations := []Operation{e.Operation}
		if e.Allow {
			switch e.Operation {
			case Read, Write, Delete, Alter:
				operations = append(operations, Describe)
			case AlterConfigs:
				operations = append(operations, DescribeConfigs)
			}
		}
		if e.Operation == All || slices.Contains(operations, to) {
			allowed, denied = allowed || e.Allow, denied || !e.Allow
		}
	}
	if !allowed && !denied {
		return r.Lenient && !touched
	}
	return allowed && !denied
}

func drawEntry(t *rapid.T) Entry {
	return Entry{
		Resource:  rapid.SampledFrom([]Resource{Topic, Group}).Draw(t, "resource"),
		Pattern:   rapid.SampledFrom([]Pattern{Literal, Prefixed}).Draw(t, "pattern"),
		Name:      rapid.StringMatching(`[ab]{1,4}|\*`).Draw(t, "name"),
		Principal: rapid.SampledFrom([]string{"User:bob", "User:*", "User:eve", "Group:b", "Group:d", "Group:e"}).Draw(t, "principal"),
		Host:      rapid.SampledFrom([]string{"*", "*", "10.0.0.1", "10.0.0.2", "10.0.0.0/31", "2001:db8::/32"}).Draw(t, "host"),
		Operation: rapid.SampledFrom([]Operation{All, Read, Write, Describe, AlterConfigs, DescribeConfigs}).Draw(t, "operation"),
		Allow:     rapid.IntRange(0, 3).Draw(t, "allow") > 0,
	}
}

func TestDecideAgainstModel(t *testing.T) { rapid.Check(t, decideAsModel) }

func decideAsModel(t *rapid.T) {
	var entries Entries
	var list []Entry
	for range rapid.IntRange(0, 25).Draw(t, "changes") {
		if len(list) > 0 && rapid.IntRange(0, 4).Draw(t, "remove") == 0 {
			i := rapid.IntRange(0, len(list)-1).Draw(t, "which")
			entries, list = entries.Without(list[i]), slices.Delete(list, i, i+1)
			continue
		}
		e := drawEntry(t)
		entries = entries.With(e)
		if !slices.Contains(list, e) {
			list = append(list, e)
		}
	}
	if entries.Len() != len(list) {
		t.Fatalf("%d entries, want %d", entries.Len(), len(list))
	}
	rules := &Rules{SuperUsers: []string{"User:root"}, Lenient: rapid.Bool().Draw(t, "lenient")}
	for range 10 {
		who := &Who{Principals: []string{rapid.SampledFrom([]string{"User:bob", "User:eve", "User:root"}).Draw(t, "who")}}
		who.Principals = append(who.Principals, rapid.SliceOfN(rapid.StringMatching(`Group:[a-f]`), 0, 4).Draw(t, "groups")...)
		if rapid.Bool().Draw(t, "unknown groups") {
			who.Principals = append(who.Principals, UnknownGroups)
		}
		who.Host = rapid.SampledFrom([]string{"10.0.0.1", "10.0.0.9", "2001:db8::1"}).Draw(t, "from")
		to := rapid.SampledFrom([]Operation{Read, Write, Describe, DescribeConfigs, Create}).Draw(t, "to")
		name := rapid.StringMatching(`[ab]{1,5}|\*`).Draw(t, "asked")
		d := Decide(rules, entries, who, to, Topic, name)
		if want := model(rules, list, who, to, Topic, name); d.Allowed != want {
			t.Fatalf("%v %v %s by %v from %s is %+v, want %v of %v", to, Topic, name, who.Principals, who.Host, d, want, list)
		}
		if d.Reason == EntryDecides && (d.Entry.Allow != d.Allowed || (!model(rules, []Entry{{d.Entry.Resource, d.Entry.Pattern, d.Entry.Name, d.Entry.Principal, d.Entry.Host, d.Entry.Operation, true}}, who, to, Topic, name) && d.Allowed)) {
			t.Fatalf("%v does not decide what it is said to: %+v", d.Entry, d)
		}
	}
}

func TestDecide(t *testing.T) {
	entry := func(allow bool, principal string, to Operation, pattern Pattern, name string) Entry {
		return Entry{Topic, pattern, name, principal, "*", to, allow}
	}
	entries := Of(
		entry(true, "User:bob", Read, Prefixed, "orders"),
		entry(true, "User:bob", Read, Literal, "orders-eu"),
		entry(false, "User:*", Read, Literal, "orders-secret"),
		entry(false, "User:bob", Describe, Literal, "orders-hidden"),
		entry(true, "User:eve", Read, Literal, "*"),
		entry(true, "User:eve", All, Prefixed, "*"),
	)
	bob, eve := &Who{Principals: []string{"User:bob"}, Host: "10.0.0.1"}, &Who{Principals: []string{"User:eve"}, Host: "c1"}
	for _, c := range []struct {
		who  *Who
		to   Operation
		name string
		want string
	}{
		{bob, Read, "orders-eu", "allows User:bob READ on TOPIC orders-eu"},
		{bob, Describe, "orders-us", "allows User:bob READ on TOPIC orders..."},
		{bob, Read, "orders-secret", "denies User:* READ on TOPIC orders-secret"},
		{bob, Describe, "orders-secret", "allows User:bob READ on TOPIC orders..."},
		{bob, Read, "orders-hidden", "allows User:bob READ on TOPIC orders..."},
		{bob, Describe, "orders-hidden", "denies User:bob DESCRIBE on TOPIC orders-hidden"},
		{bob, Read, "order", ""},
		{eve, Read, "anything", "allows User:eve READ on TOPIC *"},
		{eve, Write, "anything", ""},
	} {
		d := Decide(&Rules{}, entries, c.who, c.to, Topic, c.name)
		if got := d.Entry.String(); (d.Reason == EntryDecides && got != c.want) || (d.Reason == EntryDecides) != (c.want != "") {
			t.Errorf("%s %v %s: %v by %s, want %q", c.who.User(), c.to, c.name, d.Allowed, got, c.want)
		}
	}
}

func TestDecideAny(t *testing.T) {
	bob := &Who{Principals: []string{"User:bob"}, Host: "10.0.0.1"}
	allow := func(p Pattern, name string) Entry { return Entry{Topic, p, name, "User:bob", "*", Write, true} }
	deny := func(p Pattern, name string) Entry { return Entry{Topic, p, name, "User:*", "*", All, false} }
	for _, c := range []struct {
		list []Entry
		want bool
	}{
		{nil, false},
		{[]Entry{allow(Literal, "a")}, true},
		{[]Entry{allow(Literal, "a"), deny(Literal, "a")}, false},
		{[]Entry{allow(Prefixed, "ab"), deny(Literal, "ab")}, true},
		{[]Entry{allow(Prefixed, "ab"), deny(Prefixed, "a")}, false},
		{[]Entry{allow(Prefixed, "a"), deny(Prefixed, "ab")}, true},
		{[]Entry{allow(Literal, "*"), deny(Prefixed, "a")}, true},
		{[]Entry{allow(Literal, "*"), allow(Literal, "a"), deny(Literal, "*")}, false},
	} {
		if d := DecideAny(&Rules{}, Of(c.list...), bob, Write, Topic); d.Allowed != c.want {
			t.Errorf("%v: %+v", c.list, d)
		}
	}
	if d := DecideAny(&Rules{SuperUsers: []string{"User:bob"}}, Of(deny(Literal, "*")), bob, Write, Topic); !d.Allowed {
		t.Error("a super user is denied")
	}
}

func TestCheck(t *testing.T) {
	sound := Entry{Topic, Literal, "a", "User:bob", "*", Read, true}
	for name, c := range map[string]struct {
		change func(*Entry)
		ok     bool
	}{
		"sound":          {func(*Entry) {}, true},
		"address":        {func(e *Entry) { e.Host = "10.0.0.1" }, true},
		"Java's IPv6":    {func(e *Entry) { e.Host = "0:0:0:0:0:0:0:1" }, true},
		"network":        {func(e *Entry) { e.Host = "10.0.0.0/8" }, true},
		"host name":      {func(e *Entry) { e.Host = "localhost" }, false},
		"no host":        {func(e *Entry) { e.Host = "" }, false},
		"half a network": {func(e *Entry) { e.Host = "10.0.0.0/33" }, false},
		"no name":        {func(e *Entry) { e.Name = "" }, false},
		"no colon":       {func(e *Entry) { e.Principal = "bob" }, false},
		"other cluster":  {func(e *Entry) { e.Resource = Cluster }, false},
		"the cluster":    {func(e *Entry) { e.Resource, e.Name = Cluster, ClusterName }, true},
		"any resource":   {func(e *Entry) { e.Resource = 1 }, false},
		"any operation":  {func(e *Entry) { e.Operation = 1 }, false},
		"match":          {func(e *Entry) { e.Pattern = 2 }, false},
	} {
		e := sound
		c.change(&e)
		if err := e.Check(); (err == nil) != c.ok {
			t.Errorf("%s: %v", name, err)
		}
	}
	mapped := Of(Entry{Topic, Literal, "a", "User:*", "::ffff:10.0.0.0/104", Read, true})
	if !Decide(&Rules{}, mapped, &Who{Principals: []string{"User:bob"}, Host: HostOf("[::ffff:10.1.2.3]:9")}, Read, Topic, "a").Allowed {
		t.Error("an IPv4 network in the form of IPv6 does not match")
	}
}

// BenchmarkSight asks for 10,000 topics with 100,000 entries of 1000 users.
func BenchmarkSight(b *testing.B) {
	var entries Entries
	for i := range 100_000 {
		e := Entry{Topic, Literal, fmt.Sprint("topic-", i%10_000), fmt.Sprint("User:u", i%1000), "*", Read, true}
		if i%10 == 0 {
			e.Pattern, e.Name = Prefixed, fmt.Sprint("topic-", i%1000)
		}
		entries = entries.With(e)
	}
	names := make([]string, 10_000)
	for i := range names {
		names[i] = fmt.Sprint("topic-", i)
	}
	who := &Who{Principals: []string{"User:u7"}, Host: "10.0.0.1"}
	for b.Loop() {
		for _, name := range names {
			Decide(&Rules{}, entries, who, Describe, Topic, name)
		}
	}
}

// BenchmarkGroups decides for a user in 200 groups, of which some have ACLs, among the ACLs of 500 other groups.
func BenchmarkGroups(b *testing.B) {
	for _, withACLs := range []int{0, 5, 200} {
		var entries Entries
		var groups []string
		for i := range 700 {
			name := fmt.Sprintf("%03d", i*37%700)
			if i < 200 {
				groups = append(groups, name)
			}
			if i < withACLs || i >= 200 {
				entries = entries.With(Entry{Topic, Prefixed, name + "-", GroupPrefix + name, "*", Read, true})
			}
		}
		slices.Sort(groups)
		who := &Who{Principals: Principals("bob", groups), Host: "10.0.0.1"}
		b.Run(fmt.Sprint(withACLs), func(b *testing.B) {
			for b.Loop() {
				Decide(&Rules{}, entries, who, Describe, Topic, "037-orders")
			}
		})
	}
}
