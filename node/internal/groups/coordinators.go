package groups

import (
	"cmp"
	"slices"

	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/internal/coordinator"
	"millrace/node/internal/core"
	"millrace/node/shard"
)

// rebalanceStarted counts and logs a rebalance.
func (s *Service) rebalanceStarted(e group.Begun) {
	s.rebalances[slices.Index(groupTypes[:], e.Type)].Add(1)
	s.broker.Host.Log.Info("group rebalance started", "group", e.GroupID, "type", e.Type, "epoch", e.Epoch, "reason", e.Reason)
}

// Partitions returns the number of partitions of the offsets topic, or 0 while it does not exist.
func (s *Service) Partitions() int { return s.coordinators.Current().Len() }

// PartitionOf returns the partition of the offsets topic that has a group, or -1 while the topic does not exist.
func (s *Service) PartitionOf(groupID string) int32 {
	n := s.Partitions()
	if n == 0 {
		return -1
	}
	return group.PartitionOf(groupID, int32(n))
}

// ask authorizes a request and sends it to the group's coordinator.
func (s *Service) ask(c *core.Request, groupID string, r group.Request) *host.Future[group.Response] {
	if code := authorizeGroup(c, groupID, r); code != wire.ErrNone {
		return host.Done(s.broker.Host.Tasks, group.ErrorResponse(r, code))
	}
	all := s.coordinators.Current()
	if all.Len() == 0 {
		return host.Done(s.broker.Host.Tasks, group.ErrorResponse(r, wire.ErrNotCoordinator))
	}
	if response := placeholderResponse(r); response != nil {
		return host.Done(s.broker.Host.Tasks, response)
	}
	if code := s.admitRequest(c, r); code != wire.ErrNone {
		return host.Done(s.broker.Host.Tasks, heldResponse(c.Client.SoftwareName, r, code))
	}
	group.SetPrincipal(r, c.Principal.User())
	return all.Ask(group.PartitionOf(groupID, int32(all.Len())), r)
}

// askGroup sends a request to the group's coordinator and waits while the connection is open. R is the request's response type.
func askGroup[R group.Response](s *Service, c *core.Request, groupID string, r group.Request) R {
	return awaitGroup[R](c, s.ask(c, groupID, r), r, host.Never)
}

// WriteGroup is askGroup for short writes, whose outcome the client needs even if the broker is stopping.
func WriteGroup[R group.Response](s *Service, c *core.Request, groupID string, r group.Request) R {
	answer, ok := core.AwaitOutcome(c, s.ask(c, groupID, r), Deadline(c))
	if !ok {
		answer = group.ErrorResponse(r, wire.ErrCoordinatorNotAvailable)
	}
	switch a := answer.(type) {
	case *group.ConsumerHeartbeatResponse:
		a.ErrorMessage = s.explainRefusal(c, a.Error, a.ErrorMessage)
	case *group.KindResponse:
		a.ErrorMessage = s.explainRefusal(c, a.Error, a.ErrorMessage)
	}
	return answer.(R)
}

// readGroup is a linearizable read: it passes a ReadIndex on the group's partition before it asks the coordinator. A deposed
// coordinator has noticed by then.
func readGroup[R group.Response](s *Service, c *core.Request, groupID string, r group.Request, deadline host.Instant) R {
	return s.readGroups(c, []string{groupID}, []group.Request{r}, deadline)[0].(R)
}

// readGroups is readGroup for several groups, each with a request of its own.
func (s *Service) readGroups(c *core.Request, groupIDs []string, requests []group.Request, deadline host.Instant) []group.Response {
	g := s
	var asked core.ReadBarrier
	shards := make([]*shard.Shard, len(groupIDs))
	for i, id := range groupIDs {
		if shards[i] = g.shard(id); shards[i] != nil {
			asked.Add(shards[i])
		}
	}
	c.AwaitBarrier(asked, deadline)
	answers := make([]*host.Future[group.Response], len(groupIDs))
	for i, id := range groupIDs {
		if shards[i] != nil && asked.Passed(shards[i]) {
			answers[i] = g.ask(c, id, requests[i])
		} else {
			answers[i] = host.Done(g.broker.Host.Tasks, group.ErrorResponse(requests[i], cmp.Or(authorizeGroup(c, id, requests[i]), wire.ErrNotCoordinator)))
		}
	}
	responses := make([]group.Response, len(groupIDs))
	for i, f := range answers {
		responses[i] = awaitGroup[group.Response](c, f, requests[i], deadline)
	}
	return responses
}

// shard returns the shard of the group's partition if this broker leads it, otherwise nil.
func (s *Service) shard(groupID string) *shard.Shard {
	now := s.coordinators.Current()
	if now.Len() == 0 {
		return nil
	}
	at, code := s.broker.Cluster.Lookup(now.Topic(), group.PartitionOf(groupID, int32(now.Len())))
	if code != wire.ErrNone {
		return nil
	}
	return at.Shard
}

func awaitGroup[R group.Response](c *core.Request, f *host.Future[group.Response], r group.Request, deadline host.Instant) R {
	answer, ok := core.Await(c, f, deadline)
	if !ok {
		answer = group.ErrorResponse(r, wire.ErrCoordinatorNotAvailable)
	}
	return answer.(R)
}

// Deadline returns the deadline for a coordinator's response, from offsets.commit.timeout.ms.
func Deadline(c *core.Request) host.Instant {
	b := c.Broker
	return c.Now().Add(b.Layers(b.Store.Catalog()).Duration("offsets.commit.timeout.ms"))
}

// Current returns the coordinators of the partitions of the offsets topic.
func (s *Service) Current() *coordinator.Partitions[group.Request, group.Response] {
	return s.coordinators.Current()
}

// PeekGroups describes the groups that this broker coordinates. No task of the broker may be running.
func (s *Service) PeekGroups() (all []group.Overview) {
	current := s.coordinators.Current()
	for i := range current.Len() {
		if m, ok := current.PeekMachine(i).(*groupMachine); ok && m.Elected() {
			all = append(all, m.Overviews()...)
		}
	}
	return all
}
