package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/base/topicname"
	"millrace/internal/client/admin"
	"millrace/node/access"
)

// permission is an operation on one resource.
type permission struct {
	operation access.Operation
	resource  access.Resource
	name      string
}

// essential are the permissions without which the caller cannot apply files, and so cannot undo a change.
var essential = []permission{
	{access.Alter, access.Cluster, access.ClusterName},
	{access.Describe, access.Cluster, access.ClusterName},
	{access.AlterConfigs, access.Cluster, access.ClusterName},
	{access.DescribeConfigs, access.Cluster, access.ClusterName},
	{access.Read, access.Topic, LedgerTopic},
	{access.Write, access.Topic, LedgerTopic},
	{access.Describe, access.Topic, LedgerTopic},
}

func (n permission) decide(lenient bool, acls access.Entries, principal string) access.Decision {
	who := &access.Who{Principals: []string{principal}, Host: access.Anywhere}
	return access.Decide(&access.Rules{Lenient: lenient}, acls, who, n.operation, n.resource, n.name)
}

// fromAnywhere drops an ACL's host, since the caller does not know its address as the brokers see it.
func fromAnywhere(e access.Entry) access.Entry {
	e.Host = access.Anywhere
	return e
}

// mayApply reports whether an ACL's principal can be the caller's. Only tokens have groups, and their principal is unknown.
func (c *Cluster) mayApply(e access.Entry) bool {
	return c.Caller.Principal == "" || e.Principal == c.Caller.Principal || e.Principal == access.Everybody
}

// inferAccess finds out whether the caller is a super user and sees all topics, which brokers do not disclose. It asks for the
// metadata of one name for each pattern of the ACLs, and of a name that stands for all others.
func (c *Cluster) inferAccess(ctx context.Context, s *state) error {
	unreadable := s.unknown[ID{Kind: kindACL}]
	if c.Caller.SuperUser || unreadable != nil {
		s.superUser = c.Caller.SuperUser || admin.AuthorizerDisabled(unreadable)
		s.seesAll = s.superUser
		return nil
	}
	acls := s.acls()
	var allows access.Entries
	for _, e := range acls {
		if !e.Allow { // it may be for another host or group, but it still ends allow.everyone.if.no.acl.found
			e.Principal = "User:"
		}
		allows = allows.With(fromAnywhere(e))
	}
	names := probeNames(acls)
	probed := newState()
	if err := c.readTopics(ctx, probed, names); err != nil {
		return err
	}
	s.seesAll = len(probed.unknown) == 0
	// Only a super user can have done what no ACL allows.
	done := []permission{{access.Describe, access.Cluster, access.ClusterName}}
	for _, name := range names {
		done = append(done, permission{access.Describe, access.Topic, name})
	}
	unexplained := slices.ContainsFunc(done, func(n permission) bool { return !n.decide(true, allows, c.Caller.Principal).Allowed })
	s.superUser = s.seesAll && unexplained && c.Caller.Principal != ""
	return nil
}

// probeNames returns a topic name for each pattern of the ACLs, and one that only the wildcard matches.
func probeNames(acls []access.Entry) (names []string) {
	prefixes := []string{""}
	begins := map[string]bool{}
	for _, e := range acls {
		if e.Resource != access.Topic || !topicname.ValidPrefix(e.Name) {
			continue
		}
		for i := range e.Name {
			begins[e.Name[:i+1]] = true
		}
		if e.Pattern == access.Prefixed {
			prefixes = append(prefixes, e.Name)
		} else {
			names = append(names, e.Name)
		}
	}
	for _, prefix := range prefixes {
		const characters = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz-_"
		unused := max(0, strings.IndexFunc(characters, func(c rune) bool { return !begins[prefix+string(c)] }))
		names = append(names, prefix+characters[unused:unused+1]+"-millrace-probe")
	}
	return slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(names))), func(name string) bool { return !topicname.ValidPrefix(name) })
}

// markLockouts marks the changes that can take away the caller's access. Where it lacks knowledge, it assumes the worst.
func (c *Cluster) markLockouts(ctx context.Context, p *Plan) error {
	before := access.Of(p.state.acls()...)
	after := before
	var aclChanges []*Change
	for _, ch := range p.Changes {
		switch {
		case ch.Kind == kindUser:
			ch.Lockout = c.userLockout(ch)
		case ch.Kind == kindACL && ch.Action == Create:
			after = after.With(ch.item.acl)
			aclChanges = append(aclChanges, ch)
		case ch.Kind == kindACL:
			after = after.Without(ch.found.acl)
			aclChanges = append(aclChanges, ch)
		}
	}
	for _, ch := range aclChanges {
		for _, n := range essential {
			if ch.Lockout == "" && c.takesAway(ch, n, before, after) {
				ch.Lockout = fmt.Sprintf("can take %v on %s from the caller (%s), who is not known to be a super user",
					n.operation, n.name, cmp.Or(c.Caller.Principal, "a certificate or token"))
			}
		}
	}
	if !slices.ContainsFunc(aclChanges, func(ch *Change) bool { return ch.Lockout != "" }) {
		return nil
	}
	err := c.inferAccess(ctx, p.state)
	for _, ch := range aclChanges {
		if p.state.superUser {
			ch.Lockout = ""
		}
	}
	return err
}

func (c *Cluster) takesAway(ch *Change, n permission, before, after access.Entries) bool {
	var e access.Entry
	if ch.Action == Create {
		e = ch.item.acl
	} else {
		e = ch.found.acl
	}
	alone := n.decide(true, access.Of(fromAnywhere(e)), e.Principal)
	decides := alone.Reason == access.EntryDecides && c.mayApply(e)
	if ch.Action == Delete {
		return e.Allow && decides && !n.decide(false, after, cmp.Or(c.Caller.Principal, e.Principal)).Allowed
	}
	if !e.Allow && decides {
		return true
	}
	// With allow.everyone.if.no.acl.found, the first ACL of the cluster closes it to all other principals.
	caller := cmp.Or(c.Caller.Principal, access.Everybody)
	isFirst := e.Resource == access.Cluster && n.decide(true, before, caller).Reason == access.NoEntryTouches
	return isFirst && !n.decide(true, after, caller).Allowed
}

func (c *Cluster) isCaller(id ID) bool {
	return id.Kind == kindUser && "User:"+id.Name == c.Caller.Principal
}

func (c *Cluster) userLockout(ch *Change) string {
	switch {
	case !c.isCaller(ch.ID) || ch.Action == Create:
		return ""
	case ch.Action == Delete:
		return "deletes the caller's own user"
	case c.Caller.HasPassword != nil && c.Caller.HasPassword(ch.item.value):
		return ""
	}
	return "changes the caller's own password"
}
