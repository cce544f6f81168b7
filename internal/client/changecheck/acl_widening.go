package changecheck

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/client/admin"
	"millrace/node/access"
)

// markWidenings marks the removals after which a client may do more than before.
func (t *aclTransition) markWidenings(rules *access.Rules) {
	var denials []*ACL
	for _, a := range t.changes {
		switch {
		case !a.Remove:
		case rules.Lenient && t.opens(&a.Entry):
			a.widens("it is the last ACL of its resource, which allow.everyone.if.no.acl.found then " +
				"opens to every client")
		case !a.Entry.Allow && !deniesNothing(&a.Entry):
			denials = append(denials, a)
		}
	}
	if len(denials) > 0 {
		t.markLiftedDenials(rules, denials)
	}
}

// widens needs no consent for a DENY that was named, since granting access is the purpose of its removal.
func (a *ACL) widens(how string) {
	if a.Named {
		a.warn("%v: %s", a, how)
	} else {
		a.Widening = how
	}
}

// sampleName returns a name that an ACL matches, and that no more specific pattern does.
func sampleName(e *access.Entry) string {
	const unusual = "\x00"
	switch {
	case e.Pattern == access.Prefixed:
		return e.Name + unusual
	case e.Name == access.Anything:
		return unusual
	}
	return e.Name
}

// opens reports whether some resource of a removed ACL is left without any.
func (t *aclTransition) opens(e *access.Entry) bool {
	anyone := &access.Who{Principals: []string{access.Everybody}, Host: access.Anywhere}
	d := access.Decide(&access.Rules{Lenient: true}, t.after, anyone, access.Describe, e.Resource, sampleName(e))
	return d.Reason == access.NoEntryTouches
}

// markLiftedDenials marks the removed DENYs that have overridden a remaining grant. One of the two patterns covers the
// other, so it searches in both directions.
func (t *aclTransition) markLiftedDenials(rules *access.Rules, denials []*ACL) {
	grants, removed, pending := aclIndex{}, aclIndex{}, map[access.Entry]*ACL{}
	for e := range t.after.All {
		if e.Allow {
			grants.add(e)
		}
	}
	for _, a := range denials {
		removed.add(a.Entry)
		pending[a.Entry] = a
	}
	mark := func(denial, grant access.Entry, name string) (done bool) {
		if a := pending[denial]; a != nil && t.lifts(rules, &denial, &grant, name) {
			a.widens(fmt.Sprintf("it overrides the ACL \"%s\", which then applies", admin.DescribeACL(&grant)))
			delete(pending, denial)
		}
		return pending[denial] == nil
	}
	for _, a := range denials {
		name := sampleName(&a.Entry)
		for grant := range grants.covering(a.Entry) {
			if mark(a.Entry, grant, name) {
				break
			}
		}
	}
	for grant := range t.after.All {
		if !grant.Allow || len(pending) == 0 {
			continue
		}
		for denial := range removed.covering(grant) {
			mark(denial, grant, sampleName(&grant))
		}
	}
	t.markSubjectDenials(pending)
}

// markSubjectDenials marks the removed DENYs of subjects whose principal may have a grant on a topic or the cluster,
// which the Schema Registry falls back to.
func (t *aclTransition) markSubjectDenials(pending map[access.Entry]*ACL) {
	granted := map[string]bool{}
	for e := range t.after.All {
		if e.Allow && (e.Resource == access.Topic || e.Resource == access.Cluster) {
			for _, class := range classesOf(e.Principal) {
				granted[class] = true
			}
		}
	}
	for e, a := range pending {
		mayBeGranted := slices.ContainsFunc(overlapping(e.Principal), func(class string) bool { return granted[class] })
		if access.IsSubject(e.Resource, e.Name) && mayBeGranted {
			a.widens("the ACLs of the subject's topic or of the cluster then decide, and may allow it")
		}
	}
}

// lifts reports whether a client that both ACLs apply to gains an operation on a name.
func (t *aclTransition) lifts(rules *access.Rules, denial, grant *access.Entry, name string) bool {
	principals := []string{access.Everybody}
	for _, p := range []string{denial.Principal, grant.Principal} {
		if strings.HasPrefix(p, access.GroupPrefix) {
			principals = append(principals, p)
		} else if p != access.Everybody {
			principals[0] = p
		}
	}
	for _, host := range slices.Compact([]string{denial.Host, grant.Host}) {
		address, _, _ := strings.Cut(host, "/")
		who := &access.Who{Principals: principals, Host: address}
		for to := access.Read; to <= access.TwoPhaseCommit; to++ {
			if denial.Operation != to && denial.Operation != access.All {
				continue
			}
			allowed := func(acls access.Entries) bool {
				return access.Decide(rules, acls, who, to, denial.Resource, name).Allowed
			}
			if allowed(t.after) && !allowed(t.before) {
				return true
			}
		}
	}
	return false
}

// aclIndex finds ACLs by their pattern and principal, so that checking many removals takes linear time.
type aclIndex map[aclKey][]access.Entry

type aclKey struct {
	resource access.Resource
	pattern  access.Pattern
	name     string
	// class is a user's principal, anyClass or groupClass.
	class string
}

const anyClass, groupClass = "", access.GroupPrefix

// classesOf returns the classes under which the ACLs of a principal are indexed.
func classesOf(principal string) []string {
	if strings.HasPrefix(principal, access.GroupPrefix) {
		return []string{anyClass, groupClass}
	}
	return []string{anyClass, principal}
}

// overlapping returns the classes of the principals that can apply to the same client as a given one.
func overlapping(principal string) []string {
	if principal == access.Everybody || strings.HasPrefix(principal, access.GroupPrefix) {
		return []string{anyClass}
	}
	return []string{principal, access.Everybody, groupClass}
}

func (x aclIndex) add(e access.Entry) {
	for _, class := range classesOf(e.Principal) {
		key := aclKey{e.Resource, e.Pattern, e.Name, class}
		x[key] = append(x[key], e)
	}
}

// covering yields the ACLs whose pattern matches all names of e, and that can apply to the same client.
func (x aclIndex) covering(e access.Entry) func(yield func(access.Entry) bool) {
	keys := []aclKey{{pattern: access.Literal, name: access.Anything}}
	if e.Pattern == access.Literal && e.Name != access.Anything {
		keys = append(keys, aclKey{pattern: access.Literal, name: e.Name})
	}
	for i := range len(e.Name) {
		keys = append(keys, aclKey{pattern: access.Prefixed, name: e.Name[:i+1]})
	}
	return func(yield func(access.Entry) bool) {
		for _, class := range overlapping(e.Principal) {
			for _, key := range keys {
				key.resource, key.class = e.Resource, class
				for _, found := range x[key] {
					if !yield(found) {
						return
					}
				}
			}
		}
	}
}
