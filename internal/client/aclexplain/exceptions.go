package aclexplain

import (
	"slices"
	"strings"

	"millrace/internal/base/human"
	"millrace/internal/client/changecheck"
	"millrace/node/access"
)

// Scope says for which clients the verdict does not hold, or is empty if it holds for all.
func (e *Explanation) Scope() string {
	const maxNamed = 10
	if len(e.Exceptions) == 0 {
		return ""
	}
	list := strings.Join(e.Exceptions[:min(len(e.Exceptions), maxNamed)], ", or ")
	if more := len(e.Exceptions) - maxNamed; more > 0 {
		list += ", or by " + human.Count(more, "more ACL")
	}
	if e.Allowed {
		return "it is denied " + list
	}
	return "it is allowed only " + list
}

// allowsAll reports whether the client has all that a question needs.
func (j *evaluator) allowsAll(q *Question) bool {
	return !slices.ContainsFunc(slices.Concat(q.asked, q.implied), func(need access.Entry) bool {
		_, d := j.rule(need)
		return !d.Allowed
	})
}

// exceptions returns Explanation.Exceptions.
func (j *evaluator) exceptions(q *Question, allowed bool) (all []string) {
	for i := range j.entries {
		e := &j.entries[i]
		who, differs := j.otherClient(e)
		decides := func(need access.Entry) bool {
			need.Allow = allowed
			return j.reverses(e, need, who)
		}
		if !differs || e.Allow == allowed || !slices.ContainsFunc(slices.Concat(q.asked, q.implied), decides) {
			continue
		}
		other := *j
		other.who = who
		var words []string
		if !slices.Equal(who.Principals, j.who.Principals) {
			words = append(words, "for members of "+human.Printable(e.Principal))
		}
		if who.Host != j.who.Host {
			words = append(words, "from "+human.Printable(e.Host))
		}
		if client := strings.Join(words, " "); other.allowsAll(q) != allowed && !slices.Contains(all, client) {
			all = append(all, client)
		}
	}
	return all
}

// grant returns Explanation.Grant. It tries the ACLs, since a DENY overrides them, and since the Schema Registry checks
// some operations under another name.
func (j *evaluator) grant(q *Question) string {
	action, entries := q.action, slices.Clone(q.entries)
	if same, renamed := subjectOperations[entries[0].Operation]; renamed && q.subject() != "" && len(entries) == 1 {
		action, entries[0].Operation = strings.ToLower(same.String()), same
	}
	granted := *j
	for _, e := range entries {
		if changecheck.Unmatchable(&e) {
			return ""
		}
		granted.acls = granted.acls.With(e)
	}
	if !granted.allowsAll(q) {
		return ""
	}
	return action
}
