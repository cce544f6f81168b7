package security

import (
	"slices"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/login"
)

const (
	declaredTimeout = 5 * time.Second
	declaredPause   = 500 * time.Millisecond
	// declaredClient is the user and the client ID of the changes in the audit log.
	declaredClient = "millrace-variables"
)

// applyDeclaredUsers returns once the cluster has the broker's declared users, or the start has ended. Clients must
// wait for that: a replaced password would work, and many clients do not retry a new one that has failed.
func (s *Service) applyDeclaredUsers() {
	b := s.broker
	if len(b.Config.DeclaredUsers) == 0 {
		return
	}
	for attempt := 1; !s.startEnded(); attempt++ {
		err := s.tryDeclaredUsers()
		if err == nil {
			return
		}
		if attempt%10 == 0 {
			b.Host.Log.Warn("still waiting to store the users of the variables", "error", err)
		}
		b.Host.Clock.Sleep(declaredPause)
	}
}

func (s *Service) declarer() declarer {
	return declarer{s.broker.Config.NodeID, s.broker.Store.Identity().Directory}
}

func (s *Service) startEnded() bool {
	_, ended := s.broker.Failed().Try()
	if cancel := s.broker.Config.Cancel; cancel != nil && !ended {
		_, ended = cancel.Try()
	}
	return ended
}

func (s *Service) tryDeclaredUsers() error {
	b := s.broker
	image, err := b.Latest()
	if err != nil {
		return err
	}
	var plan *declaredPlan
	users := 0
	for _, set := range b.Config.DeclaredUsers {
		users += len(set.Users)
	}
	const hashesPerUser = 5
	b.Host.Tasks.Compute("login", users*hashesPerUser*login.LeastIterations*computePerIteration, func() {
		plan, err = planDeclared(image, s.declarer(), b.Config.DeclaredUsers, b.Host.Secure)
	})
	if err != nil {
		return err
	}
	if len(plan.commands) > 0 {
		deadline := b.Host.Clock.Now().Add(declaredTimeout)
		result := b.Store.Change(catalog.Atomic{Commands: plan.commands}, deadline)
		if result.Error != wire.ErrNone {
			return core.ResultError(result)
		}
		b.AwaitApplied(result.Index, deadline)
	}
	s.reportDeclared(plan)
	return nil
}

func (s *Service) reportDeclared(plan *declaredPlan) {
	b := s.broker
	who := &access.Who{Principals: []string{userPrincipal(declaredClient)}, Host: "127.0.0.1"}
	for _, change := range plan.changes {
		b.Host.Log.Info("applied the users of the variables", "change", change)
		b.AuditHTTPChange(who, declaredClient, core.OnCluster(access.Alter), change)
	}
	for _, old := range plan.outdated {
		b.Host.Log.Warn("these credentials were applied before, and are not applied again; the cluster's stay in force",
			old.attributes()...)
	}
	if len(plan.leftAlone) > 0 {
		b.Host.Log.Warn("these users were changed by other means, and stay so until their declared passwords change",
			"differing", strings.Join(plan.leftAlone, ", "), "hint", "update the variables, or "+setByHand)
	}
}

const setByHand = "go back with `millrace user password` or `millrace user add`"

// attributes describes the set for the log, with the command for each kind of difference.
func (o outdatedSet) attributes() []any {
	all, hint := []any{"variable", o.source}, "update the variables"
	if len(o.differing) > 0 {
		all, hint = append(all, "differing", strings.Join(o.differing, ", ")), hint+", or "+setByHand
	}
	if len(o.unlisted) > 0 {
		all = append(all, "unlisted", strings.Join(o.unlisted, ", "))
		hint += "; unlisted users can log in until you run `millrace user delete`"
	}
	return append(all, "hint", hint)
}

// clearMaker precedes a client's change of a user, so that the variables never delete a user that was added by hand.
// If that change then fails, the user only stays longer.
func clearMaker(c *core.Request, change catalog.SetUser, deadline host.Instant) catalog.Result {
	if !c.Broker.Store.Catalog().HasDocument(declaredDocument) {
		return catalog.Result{}
	}
	for {
		image, result := c.LinearizableCatalog(deadline)
		if result.Error != wire.ErrNone {
			return result
		}
		command, needed := forgetMaker(image, change)
		if needed {
			c.Blocked(func() { result = c.Broker.Store.Change(command, deadline) })
		}
		if result.Error != catalog.Conflict {
			return result
		}
	}
}

// excludedUsers returns the declared users that are meant for other listeners only.
func (s *Service) excludedUsers(l *core.Listener) (names []string) {
	isThis := func(name string) bool { return strings.EqualFold(name, l.Name) }
	var accepted []string
	for _, set := range s.broker.Config.DeclaredUsers {
		for _, u := range set.Users {
			if len(u.Listeners) == 0 || slices.ContainsFunc(u.Listeners, isThis) {
				accepted = append(accepted, u.Name)
			} else {
				names = append(names, u.Name)
			}
		}
	}
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(accepted, name) })
}
