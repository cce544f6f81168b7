package trial

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/shard"
	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// oldRequest is a saved request, with the identity that its member had when sending it.
type oldRequest struct {
	member      *memberState
	incarnation int
	generation  int32
	id          string
	message     wire.Message
}

// maxRemembered limits each list of requests or batches that is kept for zombies.
const maxRemembered = 200

// remember saves a heartbeat or an offset commit for the zombie, and ignores other requests.
func (g *groupState) remember(x *memberState, q wire.Message) {
	switch q.(type) {
	case *wire.HeartbeatRequest, *wire.OffsetCommitRequest:
	case *wire.ConsumerGroupHeartbeatRequest:
	default:
		return
	}
	if len(g.requests) == maxRemembered {
		g.requests = g.requests[maxRemembered/2:]
	}
	g.requests = append(g.requests, oldRequest{x, x.incarnation, x.m.Generation, x.m.ID, q})
}

// runZombie is the task of a client that resends old heartbeats, commits and batches of other clients, to simulate
// delayed or duplicated requests.
func (w *consumerGroups) runZombie(i int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	c := t.newClient(name, a)
	c.Least(wire.KeyOffsetCommit, 9) // commits in the consumer protocol need version 9
	c.Least(wire.KeyProduce, 7)      // zstd needs version 7
	defer c.Close()
	for n := 0; !t.stop; t.pause(d, a) {
		if len(t.oracle.recent) > 0 && d.Chance(0.4) {
			w.produceAgain(c, t.oracle.recent[d.Below(int64(len(t.oracle.recent)))])
			continue
		}
		if len(w.groups) == 0 {
			continue
		}
		g := w.groups[d.Below(int64(len(w.groups)))]
		if len(g.requests) == 0 {
			continue
		}
		old := g.requests[d.Below(int64(len(g.requests)))]
		switch q := old.message.(type) {
		case *wire.OffsetCommitRequest:
			n++
			g.resendCommit(c, i, n, old, q)
		case *wire.HeartbeatRequest:
			g.resendHeartbeat(c, old, q)
		case *wire.ConsumerGroupHeartbeatRequest:
			g.resendConsumerHeartbeat(c, old, q)
		}
	}
}

// resendCommit resends an old offset commit with new metadata, so that its effect can be told from the original's.
func (g *groupState) resendCommit(c *client.Client, actor, n int, old oldRequest, q *wire.OffsetCommitRequest) {
	again := *q
	again.Topics = nil
	var list []*client.Commit
	var names []client.TopicPartition
	for _, t := range q.Topics {
		if c.Topic(t.Name) == nil {
			if err := c.Refresh(t.Name); err != nil {
				return
			}
		}
		copied := t
		copied.Partitions = nil
		for _, p := range t.Partitions {
			metadata := fmt.Sprintf("zombie %d/%d", actor, n)
			p.CommittedMetadata = &metadata
			copied.Partitions = append(copied.Partitions, p)
			tp := client.TopicPartition{Topic: t.Name, Partition: p.PartitionIndex}
			names = append(names, tp)
			list = append(list, &client.Commit{TopicPartition: tp, Offset: p.CommittedOffset, Metadata: metadata})
		}
		again.Topics = append(again.Topics, copied)
	}
	newest, called := g.generation, g.t.host.Clock.Now()
	owners := make([]*memberState, len(list))
	for i, x := range list {
		owners[i] = g.owner(x.TopicPartition, old.member)
	}
	// In the consumer protocol, a member may commit for any partition at its current epoch, even one that it released
	// by changing its subscription. So an old commit must be rejected only if the member has since received a newer
	// epoch.
	sameMember := old.incarnation == old.member.incarnation && old.id == old.member.m.ID
	superseded := g.classic() || (sameMember && old.generation < old.member.m.Generation)
	mayCommit := g.t.exempt(checks.ExemptCommitAtCurrentEpoch, !superseded)
	for i, err := range c.Repeat(&again, names) {
		x := list[i]
		x.Err = err
		g.recordCommit("zombie of "+old.id, actor, x, called)
		g.countOutcome("repeated commit", err)
		if err != nil {
			g.t.checkMember(old.member, "repeated commit", err)
			continue
		}
		if o := owners[i]; o != nil && !mayCommit && !old.member.sharesInstanceID() {
			g.t.violate(checks.D13Fenced, "group %s: an old commit of %q in %d for %v was acknowledged while %v owned it",
				g.name, old.id, old.generation, x.TopicPartition, o)
		}
		if old.generation < newest && g.classic() {
			g.t.violate(checks.D13Fenced, "group %s: an old commit of %q for %v was acknowledged in generation %d, after generation %d was announced",
				g.name, old.id, x.TopicPartition, old.generation, newest)
		}
	}
}

// resendHeartbeat resends a heartbeat of the classic protocol. With only classic members, the coordinator must reject
// one from an old generation.
func (g *groupState) resendHeartbeat(c *client.Client, old oldRequest, q *wire.HeartbeatRequest) {
	newest := g.generation
	overlaps := len(g.t.brokers) > 1 && g.t.world.Now() < g.announced+shard.Overlap
	addr, err := c.Coordinator(g.name)
	if err != nil {
		return
	}
	answer, err := c.Do(addr, q)
	if err != nil {
		return
	}
	code := answer.(*wire.HeartbeatResponse).ErrorCode
	g.t.checkMember(old.member, "repeated heartbeat", code.Err())
	g.countOutcome("repeated heartbeat", code.Err())
	outdated := q.GenerationId < newest && g.classic()
	if outdated && !g.t.exempt(checks.ExemptCoordinatorOverlap, overlaps) && code == wire.ErrNone {
		g.t.violate(checks.D13Fenced, "group %s: a heartbeat of %q in generation %d was accepted, after generation %d was announced",
			g.name, old.id, q.GenerationId, newest)
	}
}

// resendConsumerHeartbeat resends a consumer protocol heartbeat if the member's epoch has advanced at least twice
// since. The coordinator must reject it.
func (g *groupState) resendConsumerHeartbeat(c *client.Client, old oldRequest, q *wire.ConsumerGroupHeartbeatRequest) {
	x := old.member
	if q.MemberEpoch <= 0 || x.incarnation != old.incarnation || x.m.ID != old.id || q.MemberEpoch >= x.m.Earlier {
		return
	}
	addr, err := c.Coordinator(g.name)
	if err != nil {
		return
	}
	answer, err := c.Do(addr, q)
	if err != nil {
		return
	}
	code := answer.(*wire.ConsumerGroupHeartbeatResponse).ErrorCode
	g.t.checkMember(old.member, "repeated heartbeat", code.Err())
	g.countOutcome("repeated heartbeat", code.Err())
	if code == wire.ErrNone {
		g.t.violate(checks.D13Fenced, "group %s: a heartbeat of %q with epoch %d was accepted, after epoch %d was announced",
			g.name, old.id, q.MemberEpoch, x.m.Generation)
	}
}

// watch is the task of a "watcher" actor, which fetches a group's offsets and description from random brokers.
func (w *consumerGroups) watch(i int, name string, d *sim.Draws, a ActorPlan) {
	t := w.t
	c := t.newClient(name, a)
	defer c.Close()
	g := w.group(a.Member.Group)
	for ; !t.stop; t.pause(d, a) {
		l := t.partitions()
		if len(l) == 0 {
			continue
		}
		addr := t.brokers[d.Below(int64(len(t.brokers)))].node.Name() + ":9092"
		switch d.Below(4) {
		case 0:
			w.describe(c, g, addr)
		default:
			log := l[d.Below(int64(len(l)))]
			if c.Topic(log.topic.plan.Name) == nil {
				if err := c.Refresh(log.topic.plan.Name); err != nil {
					t.host.Clock.Sleep(10 * time.Millisecond)
					continue
				}
			}
			called := t.host.Clock.Now()
			got, err := c.Committed(addr, g.name, d.Chance(0.5), []client.TopicPartition{
				{Topic: log.topic.plan.Name, Partition: log.index},
			})
			if err != nil {
				t.check(g.name, "offset fetch", err)
				continue
			}
			g.recordFetch(name, i, got, called)
		}
	}
}

// remember saves an acknowledged batch of an idempotent producer for the zombie to resend. It ignores batches outside
// trial.topics.
func (t *trial) remember(p *producerState, b *client.Batch) {
	if b.Outcome != client.Acked || !p.idempotent ||
		t.log(client.TopicPartition{Topic: b.Topic, Partition: b.Partition}) == nil {
		return
	}
	if len(t.oracle.recent) == maxRemembered {
		t.oracle.recent = t.oracle.recent[maxRemembered/2:]
	}
	t.oracle.recent = append(t.oracle.recent, b)
}

// produceAgain resends an acknowledged batch. The broker must reject it, or acknowledge it at its original offset.
func (w *consumerGroups) produceAgain(c *client.Client, b *client.Batch) {
	t := w.t
	offset, err := c.ProduceAgain(b)
	outOfOrder := client.IsCode(err, wire.ErrOutOfOrderSequenceNumber)
	tooLarge := client.IsCode(err, wire.ErrRecordListTooLarge) || client.IsCode(err, wire.ErrMessageTooLarge)
	t.world.Note("oracle: %s-%d: the batch at %d again: %d, %v", b.Topic, b.Partition, b.Offset, offset, err)
	switch {
	case err == nil && offset >= 0 && b.Offset >= 0 && offset != b.Offset:
		t.violate(checks.D1Duplicate, "%s-%d: a batch was acknowledged at %d and, sent again, at %d", b.Topic, b.Partition, b.Offset, offset)
	case t.exempt(checks.ExemptOldBatch, outOfOrder && t.laterBatches(b) >= recognizedBatches):
	case client.IsCode(err, wire.ErrDuplicateSequenceNumber), client.IsCode(err, wire.ErrInvalidProducerEpoch):
	case tooLarge && t.plan.unstableSizeLimit() > 0: // the limit has changed since the first attempt
	default:
		t.check(b.Topic, "a repeated produce", err)
	}
}
