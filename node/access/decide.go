package access

import (
	"cmp"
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
	// SuperUser is the client's principal that is a super user, if that is the reason.
	SuperUser string
	// GroupsUnknown means that Entry denies a group, and applies because the client may be in it.
	GroupsUnknown bool
}

// Group returns the principal of the group that decided, or "" if no group did.
func (d *Decision) Group() string {
	if principal := cmp.Or(d.SuperUser, d.Entry.Principal); strings.HasPrefix(principal, GroupPrefix) {
		return principal
	}
	return ""
}

// Decide authorizes an operation on a resource, by the rules of Kafka's StandardAuthorizer: a deny ACL
// overrides all allow ACLs, however broad it is. If several ACLs apply, the most specific is returned.
func Decide(r *Rules, entries Entries, who *Who, to Operation, on Resource, name string) Decision {
	if principal, ok := r.super(who); ok {
		return Decision{Allowed: true, Reason: SuperUser, SuperUser: principal}
	}
	var d Decision
	subject := IsSubject(on, name)
	from := who.address()
	entries.each(who, on, func(principal string) bool {
		touching(entries.all, principal, on, name, func(e *Entry, network netip.Prefix) bool {
			if !e.appliesTo(to) || (subject && !IsSubject(on, e.Name)) || (network.IsValid() && !network.Contains(from)) {
				return true
			}
			if d.Reason != EntryDecides || !e.Allow {
				d = Decision{Allowed: e.Allow, Reason: EntryDecides, Entry: *e}
			}
			return e.Allow
		})
		return d.Reason != EntryDecides || d.Allowed
	})
	denied := d.Reason == EntryDecides && !d.Allowed
	if !denied && who.GroupsUnknown() {
		if denial, found := entries.groupDenial(from, to, on, name); found {
			return Decision{Reason: EntryDecides, Entry: denial, GroupsUnknown: true}
		}
	}
	if d.Reason == NoEntrySpeaks && r.Lenient && !subject && !entries.touch(on, name) {
		return Decision{Allowed: true, Reason: NoEntryTouches}
	}
	return d
}

func (r *Rules) super(who *Who) (principal string, ok bool) {
	for _, p := range who.Principals {
		if slices.Contains(r.SuperUsers, p) {
			return p, true
		}
	}
	return "", false
}

// each calls yield for the principals whose ACLs apply to a client, until yield returns false. It skips groups without ACLs on the
// resource type. A user may have hundreds of those; if they are sorted, one lookup skips all up to the next principal with an ACL.
func (e Entries) each(who *Who, on Resource, yield func(principal string) bool) {
	var unused principalRange
	for i, p := range who.Principals {
		if i > 0 && !unused.contains(p) {
			unused = e.unusedFrom(on, p)
		}
		if p == Everybody || unused.contains(p) {
			continue
		}
		if !yield(p) {
			return
		}
	}
	yield(Everybody)
}

// principalRange holds the principals from first up to, but not including, end. If it is open, it has no end.
type principalRange struct {
	first, end string
	open       bool
}

func (r principalRange) contains(p string) bool { return p >= r.first && (r.open || p < r.end) }

// unusedFrom returns the range that begins at a principal and has no ACLs on a resource type. It is empty if the principal has one.
func (e Entries) unusedFrom(on Resource, principal string) principalRange {
	unused := principalRange{first: principal, open: true}
	e.all.From(Entry{Resource: on, Principal: principal}, func(next Entry, _ netip.Prefix) bool {
		unused.end, unused.open = next.Principal, next.Resource != on
		return false
	})
	return unused
}

// touch says whether any entry, of whomever, is about a resource.
func (e Entries) touch(on Resource, name string) bool {
	found := false
	touching(e.patterns, "", on, name, func(*Entry, int) bool {
		found = true
		return false
	})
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
	entries.each(who, on, func(principal string) bool {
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
	own := len(denying)
	if who.GroupsUnknown() {
		denying = append(denying, entries.allGroupDenials(from, to, on)...)
	}
	if i := slices.IndexFunc(denying, func(d Entry) bool { return d.Pattern == Literal && d.Name == Anything }); i >= 0 {
		return Decision{Reason: EntryDecides, Entry: denying[i], GroupsUnknown: i >= own}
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
