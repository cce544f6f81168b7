package access

import (
	"net/netip"
	"strings"

	"millrace/internal/base/ordered"
)

// Entries is an immutable set of ACLs, indexed by resource. It shares unchanged data with the set that it was
// derived from. The zero value is empty.
type Entries struct {
	// all has the host of each entry as a network.
	all ordered.Map[Entry, netip.Prefix]
	// patterns counts the entries of each pattern, which is an entry of nobody.
	patterns ordered.Map[Entry, int]
	// groupDenials has the deny ACLs of all groups by pattern, for clients whose groups are unknown.
	groupDenials ordered.Map[Entry, ordered.Map[Entry, netip.Prefix]]
}

// Of returns the set of the given ACLs.
func Of(list ...Entry) Entries {
	var e Entries
	for _, one := range list {
		e = e.With(one)
	}
	return e
}

// With returns the set with an ACL added. An ACL with an invalid host is kept but never matches.
func (e Entries) With(one Entry) Entries {
	if e.Has(one) {
		return e
	}
	from, err := network(one.Host)
	if err != nil {
		from = nowhere
	}
	n, _ := e.patterns.Get(one.pattern())
	next := Entries{e.all.Set(one, from), e.patterns.Set(one.pattern(), n+1), e.groupDenials}
	if one.deniesGroup() {
		denials, _ := e.groupDenials.Get(one.pattern())
		next.groupDenials = e.groupDenials.Set(one.pattern(), denials.Set(one, from))
	}
	return next
}

// nowhere is a network that no client is in.
var nowhere = netip.MustParsePrefix("0.0.0.0/32")

// Without returns the set with an ACL removed.
func (e Entries) Without(one Entry) Entries {
	if !e.Has(one) {
		return e
	}
	next := Entries{e.all.Delete(one), e.patterns.Delete(one.pattern()), e.groupDenials}
	if n, _ := e.patterns.Get(one.pattern()); n > 1 {
		next.patterns = e.patterns.Set(one.pattern(), n-1)
	}
	if one.deniesGroup() {
		denials, _ := e.groupDenials.Get(one.pattern())
		next.groupDenials = e.groupDenials.Delete(one.pattern())
		if denials.Len() > 1 {
			next.groupDenials = e.groupDenials.Set(one.pattern(), denials.Delete(one))
		}
	}
	return next
}

// Has reports whether the set contains an ACL.
func (e Entries) Has(one Entry) bool {
	_, ok := e.all.Get(one)
	return ok
}

// Len returns the number of ACLs.
func (e Entries) Len() int { return e.all.Len() }

// All calls yield for each entry in order until yield returns false.
func (e Entries) All(yield func(Entry) bool) {
	e.all.All(func(one Entry, _ netip.Prefix) bool { return yield(one) })
}

// pattern is the entry without what it says.
func (e Entry) pattern() Entry { return Entry{Resource: e.Resource, Pattern: e.Pattern, Name: e.Name} }

// touching calls yield for the entries of a principal that are about a resource, until it returns false: those of its very
// name, those of prefixes from the longest on, and those of Anything.
func touching[V comparable](m ordered.Map[Entry, V], principal string, on Resource, name string, yield func(*Entry, V) bool) {
	more := true
	literal := func(name string) {
		m.From(Entry{Resource: on, Principal: principal, Pattern: Literal, Name: name}, func(e Entry, v V) bool {
			if e.Resource != on || e.Principal != principal || e.Pattern != Literal || e.Name != name {
				return false
			}
			more = yield(&e, v)
			return more
		})
	}
	literal(name)
	// Each round goes on behind the longest prefix that the name has in common with an entry that it does not begin with.
	for left := name; more && left != ""; {
		next := ""
		m.From(Entry{Resource: on, Principal: principal, Pattern: Prefixed, Name: left}, func(e Entry, v V) bool {
			if e.Resource != on || e.Principal != principal || e.Pattern != Prefixed {
				return false
			}
			if !strings.HasPrefix(name, e.Name) {
				next = common(name, e.Name)
				return false
			}
			more = yield(&e, v)
			return more
		})
		left = next
	}
	if more && name != Anything {
		literal(Anything)
	}
}

// common is the longest prefix that two names share.
func common(a, b string) string {
	n := 0
	for n < len(a) && n < len(b) && a[n] == b[n] {
		n++
	}
	return a[:n]
}
