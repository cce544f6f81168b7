package aclexplain

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/internal/base/human"
	"millrace/internal/client/admin"
	"millrace/internal/client/changecheck"
	"millrace/node/access"
)

// Explanation reports whether a principal is authorized for a set of operations, and why.
type Explanation struct {
	Allowed bool `json:"allowed"`
	// Unknown is set if Allowed is false only because the schemas could not be read.
	Unknown bool `json:"unknown,omitempty"`
	// Only is set if just some requests for a subject are allowed, and says which.
	Only string `json:"only,omitempty"`
	// Exceptions are the clients for which the opposite of Allowed holds, such as "from 10.0.0.7". They depend on what
	// the question leaves open.
	Exceptions []string `json:"exceptions,omitempty"`
	// NeverChecked says why no request needs what was asked.
	NeverChecked string `json:"neverChecked,omitempty"`
	// Grant is the operation or role whose ACLs would allow it. It is empty if none would.
	Grant string `json:"-"`
	// NeverMatching are the principal's ACLs that no request can match.
	NeverMatching []admin.ACL `json:"neverMatching"`
	Rights        []Decision  `json:"rights"`
	// SuperUsersKnown is false if the brokers do not disclose super.users, so that a denial may be wrong.
	SuperUsersKnown bool `json:"superUsersKnown"`
	// GroupWarning says why the groups may not apply as assumed.
	GroupWarning string `json:"groupWarning,omitempty"`
	// WithoutGroup is set if consuming is allowed, but no consumer group was checked. It says what joining one needs.
	WithoutGroup string `json:"withoutGroup,omitempty"`
	// Warnings describe NeverMatching, each with the ACL and the reason.
	Warnings [][2]string `json:"-"`
}

// Decision is the authorization decision for one operation on one resource.
type Decision struct {
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	Allowed   bool   `json:"allowed"`
	// Unknown and Only are as in Explanation.
	Unknown bool   `json:"unknown,omitempty"`
	Only    string `json:"only,omitempty"`
	// Reason explains the decision, and Entry is the deciding ACL, if any.
	Reason string     `json:"reason"`
	Entry  *admin.ACL `json:"entry,omitempty"`
	// Group is the user's group that decided, if one did.
	Group string `json:"group,omitempty"`
	// Nearest is an ACL that would allow the operation if one attribute were different.
	Nearest *admin.ACL `json:"nearest,omitempty"`

	// Varies is set if the decision is the opposite at some address, or for the members of some group.
	Varies bool `json:"varies,omitempty"`

	// Sentence states the decision.
	Sentence string `json:"-"`
	// Denials are the DENYs that Reason names as deciding, for this client or for others.
	Denials []access.Entry `json:"-"`
}

// Explain answers a question.
func Explain(ctx context.Context, k admin.Client, q *Question, read SchemaReader) (*Explanation, error) {
	entries, err := k.AllACLs(ctx)
	if err != nil {
		return nil, err
	}
	info, err := k.AccessInfo(ctx, adminapi.AccessQuery{Subject: q.subject()})
	if err != nil {
		return nil, err
	}
	j := newEvaluator(entries, info.Settings.Rules(), q.Who)
	j.subjectExists = info.SubjectExists
	if q.subject() != "" {
		j.readSchemas(ctx, k, info.Client, read)
	}
	e := j.explain(q)
	e.SuperUsersKnown, e.GroupWarning = info.Settings != nil, groupWarning(info.Settings, q.Who.Principals)
	for i := range e.Rights {
		if d := &e.Rights[i]; !d.Allowed && !d.Unknown && !e.SuperUsersKnown {
			d.Sentence += ", unless the user is in super.users, which the brokers do not disclose"
		}
	}
	return e, nil
}

func (j *evaluator) explain(q *Question) *Explanation {
	e := &Explanation{Allowed: true, NeverMatching: []admin.ACL{}}
	for _, asked := range q.asked {
		d := j.decide(asked)
		e.Allowed, e.Rights = e.Allowed && d.Allowed, append(e.Rights, d)
		e.Unknown, e.Only = d.Unknown, d.Only // a question about a subject has one decision
	}
	for _, implied := range q.implied {
		// It needs a line only if granting what was asked would not help.
		if d := j.decide(implied); !d.Allowed && (e.Allowed || d.Entry != nil) {
			e.Allowed, e.Rights = false, append(e.Rights, d)
		} else if len(d.Denials) > 0 && !slices.ContainsFunc(e.Rights, func(r Decision) bool { return r.Varies }) {
			e.Rights = append(e.Rights, d)
		}
	}
	if q.subject() == "" { // the Schema Registry maps such operations to its own
		e.NeverChecked = changecheck.NeverChecked(&q.asked[0])
	}
	e.Exceptions = j.exceptions(q, e.Allowed)
	if !e.Allowed && !e.Unknown && e.NeverChecked == "" {
		e.Grant = j.grant(q)
	}
	if e.Allowed && q.groupless {
		e.WithoutGroup = "no consumer group was checked: a consumer that joins one also needs READ on it"
		if !access.DecideAny(j.rules, j.acls, &j.who, access.Read, access.Group).Allowed {
			e.WithoutGroup += ", and the user has that on no group"
		}
	}
	for _, entry := range j.entries {
		if err := entry.Check(); err != nil && slices.Contains(j.who.Principals, entry.Principal) {
			e.NeverMatching = append(e.NeverMatching, *external(entry))
			e.Warnings = append(e.Warnings, [2]string{admin.DescribeACL(&entry), err.Error()})
		}
	}
	return e
}

// groupWarning returns why one of the principals may not match the users of the group that it seems to name, or "".
func groupWarning(settings *adminapi.AccessSettings, principals []string) string {
	warning := ""
	for _, principal := range principals {
		user, isUser := strings.CutPrefix(principal, "User:")
		switch {
		case isUser && strings.HasPrefix(strings.ToLower(user), "group:"):
			meant := access.GroupPrefix + user[len("group:"):]
			return fmt.Sprintf("%s is a user; a group is written %s", human.Printable(principal),
				human.Printable(meant))
		case principal == access.GroupPrefix+access.Anything:
			return "Group:* is no wildcard, and matches only a group with that name; for all users, write '*'"
		case strings.HasPrefix(principal, access.GroupPrefix):
			warning = changecheck.NoGroupsWarning(settings)
		}
	}
	return warning
}

func external(e access.Entry) *admin.ACL { return &admin.ACLs([]access.Entry{e})[0] }
