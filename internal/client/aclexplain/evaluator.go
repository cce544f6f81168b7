package aclexplain

import (
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/node/access"
	"millrace/node/schemas"
)

// evaluator evaluates a cluster's ACLs for one client. It is the registry.Authorizer of that client, and audits
// nothing.
type evaluator struct {
	entries []access.Entry
	acls    access.Entries
	rules   *access.Rules
	who     access.Who
	// subjectExists is nil if it is unknown whether the subject of the question exists.
	subjectExists *bool
	// schemas is nil if the question needs none, or if unreadable says why they are missing.
	schemas    *schemas.Image
	unreadable string
}

func newEvaluator(entries []access.Entry, rules *access.Rules, who access.Who) *evaluator {
	return &evaluator{entries: entries, acls: access.Of(entries...), rules: rules, who: who}
}

func (j *evaluator) Allowed(to access.Operation, on access.Resource, name string) bool {
	return access.Decide(j.rules, j.acls, &j.who, to, on, name).Allowed
}

func (j *evaluator) Denied(to access.Operation, on access.Resource, name string) bool {
	d := access.Decide(j.rules, j.acls, &j.who, to, on, name)
	return !d.Allowed && d.Reason == access.EntryDecides
}

func (j *evaluator) Authorize(to access.Operation, on access.Resource, name string) bool {
	return j.Allowed(to, on, name)
}

func (j *evaluator) AuditChange(access.Operation, access.Resource, string, string) {}

// ruling is the permission by which the brokers decide an asked one.
type ruling struct {
	need access.Entry
	// remark says why, if need is another permission.
	remark string
	// only limits what need allows, and continues a sentence after "only".
	only string
	// unknown is set if schemas that could not be read may allow what need does not.
	unknown bool
}

func (j *evaluator) deciding(asked access.Entry) ruling {
	if access.IsSubject(asked.Resource, asked.Name) {
		return j.decidingSubject(asked)
	}
	r := ruling{need: asked}
	hasClusterForm := asked.Resource == access.Topic &&
		(asked.Operation == access.Create || asked.Operation == access.Delete)
	switch {
	case j.Allowed(asked.Operation, asked.Resource, asked.Name):
	case hasClusterForm && j.Allowed(asked.Operation, access.Cluster, access.ClusterName):
		r.need.Resource, r.need.Name = access.Cluster, access.ClusterName
		r.remark = fmt.Sprintf("%v on the cluster covers all topics", asked.Operation)
	}
	return r
}

// rule returns the brokers' decision on the operation and resource of asked.
func (j *evaluator) rule(asked access.Entry) (ruling, access.Decision) {
	r := j.deciding(asked)
	d := j.decideFor(&j.who, r.need)
	if r.need.Resource == access.Cluster && r.need.Operation == access.IdempotentWrite && !d.Allowed {
		if writes := access.DecideAny(j.rules, j.acls, &j.who, access.Write, access.Topic); writes.Allowed {
			d, r.remark = writes, "WRITE on any topic covers it"
		}
	}
	return r, d
}

// decide is rule in words.
func (j *evaluator) decide(asked access.Entry) Decision {
	r, d := j.rule(asked)
	need, remark := r.need, r.remark
	a := Decision{
		Operation: asked.Operation.String(), Resource: external(asked).Argument, Allowed: d.Allowed, Group: d.Group(),
	}
	asked.Allow, asked.Host = d.Allowed || r.unknown, j.who.Host
	a.Sentence, a.Only, a.Unknown = admin.DescribeACL(&asked), r.only, r.unknown
	if r.unknown {
		a.Sentence, a.Reason = "it is unknown whether "+a.Sentence, remark
		return a
	}
	if r.only != "" {
		a.Sentence += ", but only " + r.only
	}
	j.giveReason(&a, d, need)
	if remark != "" {
		a.Reason = remark + "; " + a.Reason
	}
	if e := j.exception(asked, false); e != nil {
		a.Reason += "; a host-specific ACL differs: " + admin.DescribeACL(e)
		a.noteException(e)
	}
	if e := j.exception(asked, true); e != nil {
		a.Reason += "; for a member of a group, an ACL differs: " + admin.DescribeACL(e)
		a.noteException(e)
	}
	if a.Varies {
		a.Sentence += ", with exceptions"
	}
	return a
}

func (a *Decision) noteException(e *access.Entry) {
	a.Varies = true
	if !e.Allow {
		a.Denials = append(a.Denials, *e)
	}
}

func (j *evaluator) decideFor(who *access.Who, need access.Entry) access.Decision {
	return access.Decide(j.rules, j.acls, who, need.Operation, need.Resource, need.Name)
}

func (j *evaluator) giveReason(a *Decision, d access.Decision, need access.Entry) {
	switch d.Reason {
	case access.SuperUser:
		a.Reason = "the user is listed in super.users"
		if a.Group != "" {
			a.Reason = human.Printable(a.Group) + " is listed in super.users"
		}
	case access.NoEntryTouches:
		a.Reason = "the resource has no ACL, and allow.everyone.if.no.acl.found is true"
	case access.EntryDecides:
		a.Entry, a.Reason = external(d.Entry), "matching ACL: "+admin.DescribeACL(&d.Entry)
		if !d.Allowed {
			a.Denials = append(a.Denials, d.Entry)
		}
		if d.GroupsUnknown {
			a.Reason += ", which applies because the token's groups are unknown"
		}
	default:
		a.Reason = "no ACL allows it"
		if near, but := j.closest(need); near != nil {
			a.Nearest = external(*near)
			a.Reason += "; closest ACL, with a different " + but + ": " + admin.DescribeACL(near)
		}
	}
}

// reverses reports whether an ACL gives another client the opposite of a decision, which is decided.Allow.
func (j *evaluator) reverses(e *access.Entry, decided access.Entry, who access.Who) bool {
	other := *j
	other.who = who
	_, d := other.rule(decided)
	return d.Allowed != decided.Allow && d.Entry == *e
}

// otherClient returns a client that an ACL applies to, and that differs from the question's only in what that leaves
// open: its address, or its groups. It returns false if the ACL depends on neither, or is another principal's.
func (j *evaluator) otherClient(e *access.Entry) (who access.Who, differs bool) {
	who = j.who
	if e.Principal != access.Everybody && !slices.Contains(who.Principals, e.Principal) {
		if len(who.Groups()) > 0 || !strings.HasPrefix(e.Principal, access.GroupPrefix) {
			return who, false
		}
		who.Principals, differs = []string{j.who.User(), e.Principal}, true
	}
	if who.Host == access.Anywhere && e.Host != access.Anywhere {
		who.Host, _, _ = strings.Cut(e.Host, "/")
		differs = true
	}
	return who, differs
}

// exception finds an ACL that reverses a decision for another client: the member of a group, or else one at a host.
func (j *evaluator) exception(decided access.Entry, ofGroup bool) *access.Entry {
	for i := range j.entries {
		e := &j.entries[i]
		who, differs := j.otherClient(e)
		isMember := !slices.Equal(who.Principals, j.who.Principals)
		if differs && isMember == ofGroup && e.Allow != decided.Allow && j.reverses(e, decided, who) {
			return e
		}
	}
	return nil
}

// closest finds an ACL that would allow the request if one attribute were different, and names that attribute.
func (j *evaluator) closest(asked access.Entry) (near *access.Entry, but string) {
	for _, change := range []struct {
		but string
		to  func(*access.Entry)
	}{
		{"address", func(e *access.Entry) { e.Host = access.Anywhere }},
		{"operation", func(e *access.Entry) { e.Operation = asked.Operation }},
		{"name", func(e *access.Entry) { e.Name, e.Pattern = asked.Name, access.Literal }},
		{"user", func(e *access.Entry) { e.Principal = j.who.User() }},
	} {
		for i, e := range j.entries {
			if !e.Allow || (change.but == "name" && !similar(e.Name, asked.Name)) {
				continue
			}
			change.to(&e)
			d := access.Decide(&access.Rules{}, access.Of(e), &j.who, asked.Operation, asked.Resource, asked.Name)
			if d.Allowed {
				return &j.entries[i], change.but
			}
		}
	}
	return nil, ""
}

// similar reports whether two names are easily confused: one is a prefix of the other, ignoring case.
func similar(a, b string) bool {
	a, b = strings.ToLower(a), strings.ToLower(b)
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}
