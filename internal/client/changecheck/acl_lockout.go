package changecheck

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/node/access"
)

// permission is an operation on one resource.
type permission struct {
	operation access.Operation
	resource  access.Resource
	name      string
}

// toAdminister are the permissions without which the caller cannot undo a change.
var toAdminister = []permission{
	{access.Alter, access.Cluster, access.ClusterName},
	{access.Describe, access.Cluster, access.ClusterName},
	{access.AlterConfigs, access.Cluster, access.ClusterName},
	{access.DescribeConfigs, access.Cluster, access.ClusterName},
}

// toApply are the further permissions of an unattended caller.
var toApply = []permission{
	{access.Read, access.Topic, adminapi.ApplyTopic},
	{access.Write, access.Topic, adminapi.ApplyTopic},
	{access.Describe, access.Topic, adminapi.ApplyTopic},
}

func (c *Checker) essential() []permission {
	if c.Unattended {
		return slices.Concat(toAdminister, toApply)
	}
	return toAdminister
}

func (n permission) decide(lenient bool, acls access.Entries, principal string) access.Decision {
	who := &access.Who{Principals: []string{principal}, Host: access.Anywhere}
	return access.Decide(&access.Rules{Lenient: lenient}, acls, who, n.operation, n.resource, n.name)
}

// markLockouts marks the changes that can take away the caller's access.
func (c *Checker) markLockouts(ctx context.Context, t *aclTransition, info *adminapi.AccessInfo) error {
	if c.Caller.SuperUser {
		return nil
	}
	if info.Settings == nil {
		return c.guessLockouts(ctx, t)
	}
	rules, who := info.Settings.Rules(), info.Client
	for _, n := range c.essential() {
		decide := func(r *access.Rules, acls access.Entries) access.Decision {
			return access.Decide(r, acls, who, n.operation, n.resource, n.name)
		}
		was, will := decide(rules, t.before), decide(rules, t.after)
		if !was.Allowed || will.Allowed {
			continue
		}
		for _, a := range t.changes {
			alone := decide(&access.Rules{Lenient: true}, access.Of(a.Entry))
			lostGrant := a.Remove && alone.Reason == access.EntryDecides && alone.Allowed
			denies := !a.Remove && alone.Reason == access.EntryDecides && !alone.Allowed
			// With allow.everyone.if.no.acl.found, the first ACL of a resource closes it to all other principals.
			closes := !a.Remove && was.Reason == access.NoEntryTouches && alone.Reason != access.NoEntryTouches
			if a.Lockout == "" && (lostGrant || denies || closes) {
				a.Lockout = fmt.Sprintf("it would lock you out, by taking %v on %s from %s", n.operation, n.name,
					who.User())
			}
		}
	}
	return nil
}

// guessLockouts is markLockouts for brokers that disclose neither the caller nor their settings. It assumes the worst.
func (c *Checker) guessLockouts(ctx context.Context, t *aclTransition) error {
	risks := map[*ACL]string{}
	for _, a := range t.changes {
		if i := slices.IndexFunc(c.essential(), func(n permission) bool { return c.mayTakeAway(a, n, t) }); i >= 0 {
			n := c.essential()[i]
			risks[a] = fmt.Sprintf("it can lock you out, by taking %v on %s from %s, who is not known to "+
				"be a super user", n.operation, n.name, cmp.Or(c.Caller.Principal, "your certificate or token"))
		}
	}
	if len(risks) == 0 {
		return nil
	}
	inferred, err := InferAccess(ctx, c.Admin, c.Caller.Principal, slices.Collect(t.before.All))
	if err != nil || inferred.SuperUser {
		return err
	}
	for a, risk := range risks {
		// A grant locks out only with allow.everyone.if.no.acl.found. Refusing it would stop the first administrator's
		// ACL on every such cluster, so an operator who sees the output only gets a warning.
		if !a.Remove && a.Entry.Allow && !c.Unattended {
			a.warn("with allow.everyone.if.no.acl.found, the first ACL of the cluster closes it " +
				"to all other principals")
		} else {
			a.Lockout = risk
		}
	}
	return nil
}

// fromAnywhere drops an ACL's host, since the caller does not know its address as the brokers see it.
func fromAnywhere(e access.Entry) access.Entry {
	e.Host = access.Anywhere
	return e
}

// mayTakeAway reports whether a change can take a permission from the caller.
func (c *Checker) mayTakeAway(a *ACL, n permission, t *aclTransition) bool {
	e, principal := a.Entry, c.Caller.Principal
	if e.Resource != n.resource {
		return false
	}
	// Only tokens have groups, and their principal is unknown.
	mayApply := principal == "" || e.Principal == principal || e.Principal == access.Everybody
	decides := mayApply && n.decide(true, access.Of(fromAnywhere(e)), e.Principal).Reason == access.EntryDecides
	if a.Remove {
		return e.Allow && decides && !n.decide(false, t.after, cmp.Or(principal, e.Principal)).Allowed
	}
	if !e.Allow && decides {
		return true
	}
	caller := cmp.Or(principal, access.Everybody)
	isFirst := e.Resource == access.Cluster && n.decide(true, t.before, caller).Reason == access.NoEntryTouches
	return isFirst && !n.decide(true, t.after, caller).Allowed
}
