package access

import "testing"

func TestUnknownGroups(t *testing.T) {
	acl := func(principal, name string, to Operation, allow bool) Entry {
		return Entry{Topic, Literal, name, principal, Anywhere, to, allow}
	}
	everything := acl("Group:guests", Anything, Write, false)
	entries := Of(acl(Everybody, "a", All, true), acl(Everybody, "subject:a", All, true), acl("Group:", "a", Read, false),
		acl("Group:guests", "subject:b", Describe, false), everything)
	who := &Who{Principals: []string{"User:bob", UnknownGroups}, Host: "10.0.0.1"}
	for _, c := range []struct {
		to               Operation
		name             string
		allowed, unknown bool
	}{
		{Write, "a", false, true}, {Read, "a", true, false}, {Write, "subject:a", true, false},
		{Describe, "subject:b", false, true}, {Describe, "b", false, false},
	} {
		if d := Decide(&Rules{}, entries, who, c.to, Topic, c.name); d.Allowed != c.allowed || d.GroupsUnknown != c.unknown {
			t.Errorf("%v on %s: got %+v, want allowed=%t and unknown=%t", c.to, c.name, d, c.allowed, c.unknown)
		}
	}
	if d := DecideAny(&Rules{}, entries, who, Write, Topic); d.Allowed || d.Entry != everything {
		t.Errorf("WRITE on any topic: got %+v, want the denial %v", d, everything)
	}
	if d := DecideAny(&Rules{}, entries.Without(everything), who, Write, Topic); !d.Allowed {
		t.Errorf("WRITE on any topic without the denial: got %+v, want it allowed", d)
	}
}
