package node

import (
	"cmp"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/coordinator"
	"millrace/node/group"
	"millrace/node/host"
	"millrace/node/shard"
)

// groups runs and finds the coordinators of groups, and measures what they coordinate.
type groups struct {
	broker  *Broker
	service *coordinator.Service[group.Request, group.Response]
	// stopping is set when the node stops, metered when the task that measures has ended.
	stopping *host.Future[struct{}]
	metered  *host.Future[struct{}]
	// report is what was last measured of all groups that are coordinated here.
	report *host.Snapshot[groupReport]
	// rebalances counts those of classic groups and of consumer groups that began, commits the offsets that were committed.
	rebalances [2]*host.Counter
	commits    *host.Counter
}

func startGroups(b *Broker) *groups {
	tasks := b.host.Tasks
	g := &groups{
		broker:   b,
		stopping: host.NewFuture[struct{}](tasks),
		metered:  host.NewFuture[struct{}](tasks),
		report:   host.NewSnapshot(tasks, &groupReport{}),
		commits:  host.NewCounter(tasks),
	}
	for i := range g.rebalances {
		g.rebalances[i] = host.NewCounter(tasks)
	}
	g.service = coordinator.Start(b.host, b.set, coordinator.Kind[group.Request, group.Response]{
		Name: "group", Topic: offsetsTopic, New: g.newMachine, Refusal: group.ErrorResponse, MaxMessageBytes: b.maxMessageBytes,
	})
	tasks.Go("node.group-lag", func() {
		defer g.metered.Set(struct{}{})
		(&lagMeter{broker: b}).run(g)
	})
	return g
}

// maxMessageBytes is the topic's max.message.bytes.
func (s *settings) maxMessageBytes(image *catalog.Image, topic *catalog.Topic) int {
	return s.topicConfig(image, topic).MaxMessageBytes
}

// stop ends the coordinators for good.
func (g *groups) stop() {
	g.stopping.Set(struct{}{})
	g.service.Stop()
	g.metered.Get()
}

// began counts a rebalance and says why it began.
func (g *groups) began(e group.Begun) {
	of := g.rebalances[0]
	if e.Type == "consumer" {
		of = g.rebalances[1]
	}
	of.Add(1)
	g.broker.host.Log.Info("a group rebalances", "group", e.GroupID, "type", e.Type, "epoch", e.Epoch, "reason", e.Reason)
}

// partitions is how many partitions the groups are spread over; 0 as long as there is no topic for them.
func (g *groups) partitions() int { return g.service.Current().Len() }

// ask puts the request to the group's coordinator, if the client may do to the group what it asks for.
func (g *groups) ask(c *call, groupID string, r group.Request) *host.Future[group.Response] {
	if code := c.deniedGroup(groupID, r); code != wire.ErrNone {
		return host.Done(g.broker.host.Tasks, group.ErrorResponse(r, code))
	}
	all := g.service.Current()
	if all.Len() == 0 {
		return host.Done(g.broker.host.Tasks, group.ErrorResponse(r, wire.ErrNotCoordinator))
	}
	return all.Ask(group.PartitionOf(groupID, int32(all.Len())), r)
}

// groupAnswer asks the group's coordinator and waits for the answer as long as the connection lives. R is the response
// type that goes with the request.
func groupAnswer[R group.Response](c *call, groupID string, r group.Request) R {
	return awaitGroup[R](c, c.broker.groups.ask(c, groupID, r), r, host.Never)
}

// groupWrite is groupAnswer for requests that write at once: the answer comes soon, and the client needs it.
func groupWrite[R group.Response](c *call, groupID string, r group.Request) R {
	answer, ok := outlast(c, c.broker.groups.ask(c, groupID, r), c.groupDeadline())
	if !ok {
		answer = group.ErrorResponse(r, wire.ErrCoordinatorNotAvailable)
	}
	return answer.(R)
}

// groupRead asks for something that must not be older than what was answered before: first it is made sure that this node
// still leads the group's partition, then the coordinator answers. One that was deposed knows it by then.
func groupRead[R group.Response](c *call, groupID string, r group.Request, deadline host.Instant) R {
	return c.readGroups([]string{groupID}, []group.Request{r}, deadline)[0].(R)
}

// readGroups is groupRead for several groups, each with a request of its own.
func (c *call) readGroups(groupIDs []string, requests []group.Request, deadline host.Instant) []group.Response {
	g := c.broker.groups
	var asked confirmations
	shards := make([]*shard.Shard, len(groupIDs))
	for i, id := range groupIDs {
		if shards[i] = g.shard(id); shards[i] != nil {
			asked.ask(shards[i])
		}
	}
	c.confirm(asked, deadline)
	answers := make([]*host.Future[group.Response], len(groupIDs))
	for i, id := range groupIDs {
		if shards[i] != nil && asked.done(shards[i]) {
			answers[i] = g.ask(c, id, requests[i])
		} else {
			answers[i] = host.Done(g.broker.host.Tasks, group.ErrorResponse(requests[i], cmp.Or(c.deniedGroup(id, requests[i]), wire.ErrNotCoordinator)))
		}
	}
	responses := make([]group.Response, len(groupIDs))
	for i, f := range answers {
		responses[i] = awaitGroup[group.Response](c, f, requests[i], deadline)
	}
	return responses
}

// shard is the shard that holds the groups' partition and is led here, nil when it is not.
func (g *groups) shard(groupID string) *shard.Shard {
	now := g.service.Current()
	if now.Len() == 0 {
		return nil
	}
	at, code := g.broker.cluster.Lookup(now.Topic(), group.PartitionOf(groupID, int32(now.Len())))
	if code != wire.ErrNone {
		return nil
	}
	return at.Shard
}

func awaitGroup[R group.Response](c *call, f *host.Future[group.Response], r group.Request, deadline host.Instant) R {
	answer, ok := await(c, f, deadline)
	if !ok {
		answer = group.ErrorResponse(r, wire.ErrCoordinatorNotAvailable)
	}
	return answer.(R)
}

// groupDeadline is how long a write of a coordinator is waited for: offsets.commit.timeout.ms.
func (c *call) groupDeadline() host.Instant {
	b := c.broker
	return c.now().Add(b.layers(b.set.Catalog()).Duration("offsets.commit.timeout.ms"))
}
