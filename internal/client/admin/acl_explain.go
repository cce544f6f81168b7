package admin

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/internal/base/human"
	"millrace/node/access"
)

// ACLExplanation reports whether a principal is authorized for a set of operations, and why.
type ACLExplanation struct {
	Allowed bool `json:"allowed"`
	// NeverMatching are the principal's ACLs that no request can match.
	NeverMatching []ACL         `json:"neverMatching"`
	Rights        []ACLDecision `json:"rights"`
	// SuperUsersKnown is false if the brokers do not disclose super.users, so that a denial may be wrong.
	SuperUsersKnown bool `json:"superUsersKnown"`
	// GroupWarning says why the groups may not apply as assumed.
	GroupWarning string `json:"groupWarning,omitempty"`
	// Warnings describe NeverMatching, each with the ACL and the reason.
	Warnings [][2]string `json:"-"`
}

// ACLDecision is the authorization decision for one operation on one resource.
type ACLDecision struct {
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	Allowed   bool   `json:"allowed"`
	// Reason explains the decision, and Entry is the deciding ACL, if any.
	Reason string `json:"reason"`
	Entry  *ACL   `json:"entry,omitempty"`
	// Group is the user's group that decided, if one did.
	Group string `json:"group,omitempty"`
	// Nearest is an ACL that would allow the operation if one attribute were different.
	Nearest *ACL `json:"nearest,omitempty"`

	// Sentence states the decision.
	Sentence string `json:"-"`
}

// Question returns the operations that ExplainACLs evaluates for an action on a resource.
func (o *ACLRequest) Question(user, action, on string) ([]access.Entry, error) {
	asked, err := o.Entries(user, action, on, true)
	if err == nil && slices.ContainsFunc(asked, func(e access.Entry) bool { return e.Operation == access.All || e.Pattern == access.Prefixed }) {
		return nil, errors.New("specify a single operation on a single resource name")
	}
	return asked, err
}

// ExplainACLs fetches the ACLs and evaluates the requested operations for a user who connects from host. groups are those that
// the user's token names: the cluster does not know them.
func (k Client) ExplainACLs(ctx context.Context, user, host string, asked []access.Entry, groups ...string) (*ACLExplanation, error) {
	entries, err := k.ListACLs(ctx, allACLs())
	if err != nil {
		return nil, err
	}
	rules, known := k.authorizerRules(ctx)
	j := evaluator{entries: entries, rules: rules, principal: access.Who{Principals: []string{principalOf(user)}, Host: host}}
	for _, name := range groups {
		j.principal.Principals = append(j.principal.Principals, access.GroupPrefix+strings.TrimPrefix(name, access.GroupPrefix))
	}
	e := &ACLExplanation{Allowed: true, NeverMatching: []ACL{}, SuperUsersKnown: known}
	e.GroupWarning = k.GroupWarning(ctx, j.principal.Principals...)
	for i := range asked {
		// READ and WRITE imply DESCRIBE, which then needs no line of its own.
		if asked[i].Operation == access.Describe && len(asked) > 1 && access.Decide(&j.rules, access.Of(j.entries...), &j.principal, access.Describe, asked[i].Resource, asked[i].Name).Allowed {
			continue
		}
		a := j.decide(&asked[i])
		if !a.Allowed && !known {
			a.Sentence += ", unless the user is in super.users, which the brokers do not disclose"
		}
		e.Allowed = e.Allowed && a.Allowed
		e.Rights = append(e.Rights, a)
	}
	for i := range entries {
		if err := entries[i].Check(); err != nil && slices.Contains(j.principal.Principals, entries[i].Principal) {
			e.NeverMatching = append(e.NeverMatching, newACL(&entries[i]))
			e.Warnings = append(e.Warnings, [2]string{DescribeACL(&entries[i]), err.Error()})
		}
	}
	return e, nil
}

// authorizerRules reads super.users and allow.everyone.if.no.acl.found from a broker. It returns false if the broker does not
// disclose them, like Kafka.
func (k Client) authorizerRules(ctx context.Context) (r access.Rules, known bool) {
	const lenient = "allow.everyone.if.no.acl.found"
	values := k.anyBrokerConfigs(ctx, "super.users", lenient)
	users, known := values["super.users"]
	for p := range strings.SplitSeq(users, ";") {
		if p = strings.TrimSpace(p); p != "" {
			r.SuperUsers = append(r.SuperUsers, p)
		}
	}
	r.Lenient = strings.EqualFold(values[lenient], "true")
	return r, known
}

// anyBrokerConfigs returns those of some configs that the first broker to respond discloses.
func (k Client) anyBrokerConfigs(ctx context.Context, names ...string) map[string]string {
	brokers, err := k.Admin.ListBrokers(ctx)
	if err != nil {
		return nil
	}
	for _, b := range brokers {
		q := kmsg.NewPtrDescribeConfigsRequest()
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName, resource.ConfigNames = kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(b.NodeID)), names
		q.Resources = append(q.Resources, resource)
		a, err := q.RequestWith(ctx, k.Kafka)
		if err != nil || len(a.Resources) != 1 || a.Resources[0].ErrorCode != 0 {
			continue
		}
		values := map[string]string{}
		for _, c := range a.Resources[0].Configs {
			if c.Value != nil {
				values[c.Name] = *c.Value
			}
		}
		return values
	}
	return nil
}

// evaluator evaluates a cluster's ACLs for one principal.
type evaluator struct {
	entries   []access.Entry
	rules     access.Rules
	principal access.Who
}

// decide evaluates the operation and resource of asked.
func (j *evaluator) decide(asked *access.Entry) ACLDecision {
	d := access.Decide(&j.rules, access.Of(j.entries...), &j.principal, asked.Operation, asked.Resource, asked.Name)
	a := ACLDecision{Operation: asked.Operation.String(), Resource: patternOf(asked).String(), Allowed: d.Allowed, Group: d.Group()}
	one := *asked
	one.Allow, one.Host = d.Allowed, j.principal.Host
	a.Sentence = DescribeACL(&one)
	switch d.Reason {
	case access.SuperUser:
		a.Reason = "the user is listed in super.users"
		if a.Group != "" {
			a.Reason = human.Printable(a.Group) + " is listed in super.users"
		}
	case access.NoEntryTouches:
		a.Reason = "the resource has no ACL, and allow.everyone.if.no.acl.found is true"
	case access.EntryDecides:
		e := newACL(&d.Entry)
		a.Entry, a.Reason = &e, "matching ACL: "+DescribeACL(&d.Entry)
	default:
		a.Reason = "no ACL allows it"
		if near, but := j.closest(asked); near != nil {
			e := newACL(near)
			a.Nearest = &e
			a.Reason += "; closest ACL, with a different " + but + ": " + DescribeACL(near)
		}
	}
	if e := j.hostException(asked, d.Allowed); e != nil {
		a.Reason += "; a host-specific ACL differs: " + DescribeACL(e)
	}
	if e := j.groupException(asked, d.Allowed); e != nil {
		a.Reason += "; for a member of a group, an ACL differs: " + DescribeACL(e)
	}
	return a
}

// groupException finds the ACL of a group that reverses the decision for its members. It applies only if no groups were given.
func (j *evaluator) groupException(asked *access.Entry, allowed bool) *access.Entry {
	if len(j.principal.Groups()) > 0 {
		return nil
	}
	all := access.Of(j.entries...)
	for i := range j.entries {
		e := &j.entries[i]
		if !strings.HasPrefix(e.Principal, access.GroupPrefix) || e.Allow == allowed {
			continue
		}
		member := access.Who{Principals: []string{j.principal.User(), e.Principal}, Host: j.principal.Host}
		d := access.Decide(&j.rules, all, &member, asked.Operation, asked.Resource, asked.Name)
		if d.Allowed != allowed && d.Entry == *e {
			return e
		}
	}
	return nil
}

// hostException finds a host-specific ACL that reverses the decision for its host. It applies only if no client address was
// given.
func (j *evaluator) hostException(asked *access.Entry, allowed bool) *access.Entry {
	if j.principal.Host != access.Anywhere {
		return nil
	}
	for i := range j.entries {
		e := &j.entries[i]
		from, _, _ := strings.Cut(e.Host, "/")
		there := access.Who{Principals: j.principal.Principals, Host: from}
		if e.Host == access.Anywhere || e.Allow == allowed {
			continue
		}
		if d := access.Decide(&j.rules, access.Of(j.entries...), &there, asked.Operation, asked.Resource, asked.Name); d.Allowed != allowed && d.Entry == *e {
			return e
		}
	}
	return nil
}

// closest finds an ACL that would allow the request if one attribute were different, and names that attribute.
func (j *evaluator) closest(asked *access.Entry) (near *access.Entry, but string) {
	for _, change := range []struct {
		but string
		to  func(*access.Entry)
	}{
		{"address", func(e *access.Entry) { e.Host = access.Anywhere }},
		{"operation", func(e *access.Entry) { e.Operation = asked.Operation }},
		{"name", func(e *access.Entry) { e.Name, e.Pattern = asked.Name, access.Literal }},
		{"user", func(e *access.Entry) { e.Principal = j.principal.User() }},
	} {
		for i := range j.entries {
			e := j.entries[i]
			if !e.Allow || (change.but == "name" && !similar(&e, asked)) {
				continue
			}
			change.to(&e)
			if access.Decide(&access.Rules{}, access.Of(e), &j.principal, asked.Operation, asked.Resource, asked.Name).Allowed {
				return &j.entries[i], change.but
			}
		}
	}
	return nil, ""
}

// similar reports whether two names are easily confused: one is a prefix of the other, ignoring case.
func similar(e, asked *access.Entry) bool {
	a, b := strings.ToLower(e.Name), strings.ToLower(asked.Name)
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}
