package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kmsg"

	"millrace/node/access"
)

func (s aclCommands) explain() *cobra.Command {
	var o aclRequest
	c := &cobra.Command{
		Use:        "explain USER OPERATION RESOURCE",
		SuggestFor: []string{"why", "check", "can"},
		Short:      "Show whether an operation is authorized, and by which ACL",
		Long: "Show whether a user is authorized for an operation, and which ACL decides. The command fetches the ACLs and evaluates " +
			"them with the brokers' rules. If no ACL matches, it shows the closest one.",
		Example: "  millrace acl explain bob consume orders --group app\n  millrace acl explain bob describe-configs topic:orders --host 10.0.0.7",
		Args:    cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) error {
			asked, err := o.entries(args[0], args[1], args[2], true)
			if err == nil && slices.ContainsFunc(asked, func(e access.Entry) bool { return e.Operation == access.All || e.Pattern == access.Prefixed }) {
				err = fmt.Errorf("specify a single operation on a single resource name")
			}
			if err != nil {
				return usageOf(c, err)
			}
			return s.ask(c.Context(), func(ctx context.Context, k groupClient) error {
				e, err := k.explainACLs(ctx, args[0], o.host, asked)
				if err != nil {
					return err
				}
				return s.print(e, func() error { return s.printACLExplanation(e) })
			})
		},
	}
	aclFlags(c, &o)
	c.Flags().StringVar(&o.host, "host", access.Anywhere, "client address; ACLs for specific hosts apply only if this is set")
	return c
}

// judge decides by the entries of a cluster.
type judge struct {
	entries []access.Entry
	rules   access.Rules
	who     access.Who
}

// rulesOf asks a broker for what its properties say about rights; told is false when it keeps that to itself, as Kafka does.
func (k groupClient) rulesOf(ctx context.Context) (r access.Rules, told bool) {
	brokers, err := k.admin.ListBrokers(ctx)
	if err != nil {
		return r, false
	}
	for _, b := range brokers {
		q := kmsg.NewPtrDescribeConfigsRequest()
		resource := kmsg.NewDescribeConfigsRequestResource()
		resource.ResourceType, resource.ResourceName = kmsg.ConfigResourceTypeBroker, strconv.Itoa(int(b.NodeID))
		resource.ConfigNames = []string{"super.users", "allow.everyone.if.no.acl.found"}
		q.Resources = append(q.Resources, resource)
		a, err := q.RequestWith(ctx, k.client)
		if err != nil || len(a.Resources) != 1 || a.Resources[0].ErrorCode != 0 {
			continue
		}
		for _, c := range a.Resources[0].Configs {
			switch {
			case c.Value == nil:
			case c.Name == "super.users":
				told = true
				for p := range strings.SplitSeq(*c.Value, ";") {
					if p = strings.TrimSpace(p); p != "" {
						r.SuperUsers = append(r.SuperUsers, p)
					}
				}
			default:
				r.Lenient = strings.EqualFold(*c.Value, "true")
			}
		}
		return r, told
	}
	return r, false
}

// judged is the answer for one right.
type judged struct {
	Operation string `json:"operation"`
	Resource  string `json:"resource"`
	Allowed   bool   `json:"allowed"`
	// Reason is a sentence, and Entry the one that decides, if one does.
	Reason string      `json:"reason"`
	Entry  *shownEntry `json:"entry,omitempty"`
	// Nearest is an entry that would allow it but for one thing.
	Nearest *shownEntry `json:"nearest,omitempty"`

	// sentence states the decision.
	sentence string `json:"-"`
}

// right judges one right. The entry asked for names what and on what.
func (j *judge) right(asked *access.Entry) judged {
	d := access.Decide(&j.rules, access.Of(j.entries...), &j.who, asked.Operation, asked.Resource, asked.Name)
	a := judged{Operation: asked.Operation.String(), Resource: patternOf(asked).String(), Allowed: d.Allowed}
	one := *asked
	one.Allow, one.Host = d.Allowed, j.who.Host
	a.sentence = sentence(&one)
	switch d.Reason {
	case access.SuperUser:
		a.Reason = "the user is listed in super.users"
	case access.NoEntryTouches:
		a.Reason = "the resource has no ACL, and allow.everyone.if.no.acl.found is true"
	case access.EntryDecides:
		e := shown(&d.Entry)
		a.Entry, a.Reason = &e, "matching ACL: "+sentence(&d.Entry)
	default:
		a.Reason = "no ACL allows it"
		if near, but := j.nearest(asked); near != nil {
			e := shown(near)
			a.Nearest = &e
			a.Reason += "; closest ACL, with a different " + but + ": " + sentence(near)
		}
	}
	if e := j.elsewhere(asked, d.Allowed); e != nil {
		a.Reason += "; a host-specific ACL differs: " + sentence(e)
	}
	return a
}

// elsewhere finds an entry for an address that makes it otherwise there, if nobody said from where the user comes.
func (j *judge) elsewhere(asked *access.Entry, allowed bool) *access.Entry {
	if j.who.Host != access.Anywhere {
		return nil
	}
	for i := range j.entries {
		e := &j.entries[i]
		from, _, _ := strings.Cut(e.Host, "/")
		there := access.Who{Principals: j.who.Principals, Host: from}
		if e.Host == access.Anywhere || e.Allow == allowed {
			continue
		}
		if d := access.Decide(&j.rules, access.Of(j.entries...), &there, asked.Operation, asked.Resource, asked.Name); d.Allowed != allowed && d.Entry == *e {
			return e
		}
	}
	return nil
}

// nearest finds an entry that would allow what is asked if one thing of it were different, and says which.
func (j *judge) nearest(asked *access.Entry) (near *access.Entry, but string) {
	for _, change := range []struct {
		but string
		to  func(*access.Entry)
	}{
		{"address", func(e *access.Entry) { e.Host = access.Anywhere }},
		{"operation", func(e *access.Entry) { e.Operation = asked.Operation }},
		{"name", func(e *access.Entry) { e.Name, e.Pattern = asked.Name, access.Literal }},
		{"user", func(e *access.Entry) { e.Principal = j.who.User() }},
	} {
		for i := range j.entries {
			e := j.entries[i]
			if !e.Allow || change.but == "name" && !alike(&e, asked) {
				continue
			}
			change.to(&e)
			if access.Decide(&access.Rules{}, access.Of(e), &j.who, asked.Operation, asked.Resource, asked.Name).Allowed {
				return &j.entries[i], change.but
			}
		}
	}
	return nil, ""
}

// alike says that two names differ only in capitals, or that one begins with the other: people mistake these.
func alike(e, asked *access.Entry) bool {
	a, b := strings.ToLower(e.Name), strings.ToLower(asked.Name)
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// aclExplanation reports whether a principal is authorized for a set of operations, and why.
type aclExplanation struct {
	Allowed bool `json:"allowed"`
	// NeverMatching are the principal's ACLs that no request can match.
	NeverMatching []shownEntry `json:"neverMatching"`
	Rights        []judged     `json:"rights"`
	// SuperUsersKnown is false if the brokers do not disclose super.users, so that a denial may be wrong.
	SuperUsersKnown bool `json:"superUsersKnown"`
	// Warnings describe NeverMatching, each with the ACL and the reason.
	Warnings [][2]string `json:"-"`
}

// explainACLs fetches the ACLs and evaluates the requested operations for a user who connects from host.
func (k groupClient) explainACLs(ctx context.Context, user, host string, asked []access.Entry) (*aclExplanation, error) {
	entries, err := k.entriesOf(ctx, everyEntry())
	if err != nil {
		return nil, err
	}
	rules, known := k.rulesOf(ctx)
	j := judge{entries: entries, rules: rules, who: access.Who{Principals: []string{principalOf(user)}, Host: host}}
	e := &aclExplanation{Allowed: true, NeverMatching: []shownEntry{}, SuperUsersKnown: known}
	for i := range asked {
		// READ and WRITE imply DESCRIBE, which then needs no line of its own.
		if asked[i].Operation == access.Describe && len(asked) > 1 && access.Decide(&j.rules, access.Of(j.entries...), &j.who, access.Describe, asked[i].Resource, asked[i].Name).Allowed {
			continue
		}
		a := j.right(&asked[i])
		if !a.Allowed && !known {
			a.sentence += ", unless the user is in super.users, which the brokers do not disclose"
		}
		e.Allowed = e.Allowed && a.Allowed
		e.Rights = append(e.Rights, a)
	}
	for i := range entries {
		if err := entries[i].Check(); err != nil && entries[i].Principal == j.who.User() {
			e.NeverMatching = append(e.NeverMatching, shown(&entries[i]))
			e.Warnings = append(e.Warnings, [2]string{sentence(&entries[i]), err.Error()})
		}
	}
	return e, nil
}

func (s aclCommands) printACLExplanation(e *aclExplanation) error {
	for _, a := range e.Rights {
		printf(s.out, "%s\n  %s\n", a.sentence, a.Reason)
	}
	for _, w := range e.Warnings {
		printf(s.out, "this ACL can never match: %s\n  %s\n", w[0], w[1])
	}
	return nil
}
