package access

import (
	"net/netip"
	"slices"
	"strings"
)

// Rules is the broker's static authorization configuration.
type Rules struct {
	// SuperUsers are the principals that are allowed every operation, regardless of ACLs.
	SuperUsers []string
	// Lenient allows all operations on resources without ACLs (allow.everyone.if.no.acl.found).
	Lenient bool
}

// Reason explains an authorization decision.
type Reason int8

// The reasons.
const (
	NoEntrySpeaks  Reason = iota // denied: no ACL applies
	EntryDecides                 // the decision's ACL allows or denies it
	SuperUser                    // allowed: the principal is a super user
	NoEntryTouches               // allowed: the resource has no ACLs, and Rules.Lenient is set
)

// Decision is the result of an authorization check.
type Decision struct {
	Allowed bool
	Reason  Reason
	// Entry is the deciding ACL, if there is one.
	Entry Entry
}

// Decide authorizes an operation on a resource, by the rules of Kafka's StandardAuthorizer: a deny ACL
// overrides all allow ACLs, however broad it is. If several ACLs apply, the most specific is returned.
func Decide(r *Rules, entries Entries, who *Who, to Operation, on Resource, name string) Decision {
	if r.super(who) {
		return Decision{Allowed: true, Reason: SuperUser}
	}
	var d Decision
	subject := IsSubject(on, name)
	from := who.address()
	each(who, func(principal string) bool {
		touching(entries.all, principal, on, name, func(e *Entry, network netip.Prefix) bool {
			if !e.appliesTo(to) || subject && !IsSubject(on, e.Name) || network.IsValid() && !network.Contains(from) {
				return true
			}
			if d.Reason != EntryDecides || !e.Allow {
				d = Decision{Allowed: e.Allow, Reason: EntryDecides, Entry: *e}
			}
			return e.Allow
		})
		return d.Reason != EntryDecides || d.Allowed
	})
	if d.Reason == NoEntrySpeaks && r.Lenient && !subject && !entries.touch(on, name) {
		return Decision{Allowed: true, Reason: NoEntryTouches}
	}
	return d
}

func (r *Rules) super(who *Who) bool {
	return slices.ContainsFunc(who.Principals, func(p string) bool { return slices.Contains(r.SuperUsers, p) })
}

// each calls yield for the principals whose ACLs apply to a client, until yield returns false.
func each(who *Who, yield func(principal string) bool) {
	for _, p := range who.Principals {
		if p != Everybody && !yield(p) {
			return
		}
	}
	yield(Everybody)
}

// touch says whether any entry, of whomever, is about a resource.
func (e Entries) touch(on Resource, name string) bool {
	found := false
	touching(e.patterns, "", on, name, func(*Entry, int) bool { found = true; return false })
	return found
}

// DecideAny authorizes an operation on at least one resource of a type, whether or not it exists. As in
// Kafka, an allow pattern counts unless a deny pattern covers it.
func DecideAny(r *Rules, entries Entries, who *Who, to Operation, on Resource) Decision {
	// Kafka tries a name first, for super users and lenient rules.
	if d := Decide(r, entries, who, to, on, "hardcode"); d.Allowed {
		return d
	}
	var allowing, denying []Entry
	from := who.address()
	each(who, func(principal string) bool {
		entries.all.From(Entry{Resource: on, Principal: principal}, func(e Entry, network netip.Prefix) bool {
			switch {
			case e.Resource != on || e.Principal != principal:
				return false
			case e.Operation != to && e.Operation != All, IsSubject(on, e.Name), network.IsValid() && !network.Contains(from):
			case e.Allow:
				allowing = append(allowing, e)
			default:
				denying = append(denying, e)
			}
			return true
		})
		return true
	})
	if i := slices.IndexFunc(denying, func(d Entry) bool { return d.Pattern == Literal && d.Name == Anything }); i >= 0 {
		return Decision{Reason: EntryDecides, Entry: denying[i]}
	}
	for _, a := range allowing {
		if !slices.ContainsFunc(denying, func(d Entry) bool { return d.covers(&a) }) {
			return Decision{Allowed: true, Reason: EntryDecides, Entry: a}
		}
	}
	return Decision{}
}

// covers says whether an entry touches everything that another does.
func (e *Entry) covers(f *Entry) bool {
	if e.Pattern == Literal {
		return f.Pattern == Literal && e.Name == f.Name
	}
	return strings.HasPrefix(f.Name, e.Name) && !(f.Pattern == Literal && f.Name == Anything)
}
