package trial

import (
	"fmt"
	"slices"
	"time"

	"millrace/sim"
	"millrace/sim/client"
	"millrace/sim/internal/checks"
)

// convergenceTimeout is how long a cluster may take to recover once faults have ended.
const convergenceTimeout = time.Minute

// liveness checks that the cluster recovers after the faults. Every partition must accept acks=all writes, and every
// broker must report all replicas as in sync, except those on lost brokers.
func (t *trial) liveness() bool {
	c := t.newClient("liveness", ActorPlan{})
	defer c.Close()
	deadline := t.host.Clock.Now().Add(convergenceTimeout)
	up := func() bool { return !slices.ContainsFunc(t.liveBrokers(), func(b *broker) bool { return !b.up() }) }
	for !up() {
		if t.host.Clock.Now() > deadline {
			t.violate(checks.D17, "liveness: not every broker has come up %v after the last fault", convergenceTimeout)
			return false
		}
		t.keepRunning(nil)
		stopBrokersWithoutMetadata(t)
		t.host.Clock.Sleep(20 * time.Millisecond)
	}
	t.endWaitsForLost()
	if !t.produceToAll(c) {
		return false
	}
	// A node with a corrupt block must find it, which takes a scrub, and repair it.
	if slices.ContainsFunc(t.liveBrokers(), func(b *broker) bool { return b.node.Damaged() > 0 }) {
		t.awaitScrubs()
	}
	catchUp := catchUpTime(t.liveBrokers(), t.plan.Broker.FillRate)
	for _, w := range slices.Backward(t.workloads) {
		if !w.converge(catchUp) {
			return false
		}
	}
	for _, b := range t.liveBrokers() {
		why := ""
		// A broker can become lost here, by finding WAL corruption.
		for why = t.outOfSync(b); why != "" && b.lost == ""; why = t.outOfSync(b) {
			if t.host.Clock.Now() > deadline.Add(convergenceTimeout+catchUp) {
				t.violate(checks.D17, "liveness: according to %s, %v after the last fault: %s",
					b.node.Name(), 2*convergenceTimeout+catchUp, why)
				return false
			}
			stopRetiredBrokers(t)
			t.host.Clock.Sleep(50 * time.Millisecond)
		}
	}
	return true
}

// logReplicaRetired is the message that a broker logs when a replica lacks entries that it had acknowledged.
const logReplicaRetired = "replica lost acknowledged log entries and stops participating in its shard"

// stopRetiredBrokers marks as lost, and powers off, brokers that logged logReplicaRetired after injected corruption of
// segments to which the WAL refers. A broker cannot distinguish corruption of its last large batches from a torn write.
func stopRetiredBrokers(t *trial) {
	for _, b := range t.liveBrokers() {
		corrupt := t.plan.writesLargeBatches() && t.corruptsSegments() && !b.hasIntactDisk()
		if t.exempt(checks.ExemptCorruptTail, corrupt && b.node.Said(logReplicaRetired) > 0) {
			b.lost = "its WAL is corrupt: the last large batches are lost"
			b.node.Crash(sim.Power)
		}
	}
}

// logMetadataLost is the message of a broker that cannot start because its disk lost acknowledged metadata entries.
const logMetadataLost = "this node lost part of the cluster metadata log and cannot serve clients; " +
	"its partition replicas keep running: see `millrace broker replace`"

// stopBrokersWithoutMetadata marks as lost, and powers off, brokers that logged logMetadataLost after injected WAL
// corruption.
func stopBrokersWithoutMetadata(t *trial) {
	for _, b := range t.liveBrokers() {
		if !b.up() && t.exempt(checks.ExemptCorruptTail, b.mayHaveCorruptWAL() && b.node.Said(logMetadataLost) > 0) {
			b.lost = "its WAL is corrupt: part of the cluster metadata is lost"
			b.node.Crash(sim.Power)
		}
	}
}

// catchUpTime returns how long copying the fullest disk takes at rate bytes per second, or 0 if the rate is unlimited.
func catchUpTime(nodes []*broker, rate int64) time.Duration {
	maxUsed := int64(0)
	for _, b := range nodes {
		maxUsed = max(maxUsed, b.node.Used())
	}
	if rate <= 0 {
		return 0
	}
	return time.Duration(maxUsed/rate) * time.Second
}

// The messages that a broker logs when a scrub pass ends, and when it finds a corrupt segment.
const (
	logScrubFinished  = "scrub finished"
	logSegmentCorrupt = "segment is corrupt; taking it offline and repairing it from its valid batches and other replicas"
)

// awaitScrubs waits until each broker has finished two scrub passes without findings; the first may have begun before
// the corruption. A timeout is not a failure, since later checks detect unrepaired data.
func (t *trial) awaitScrubs() {
	deadline := t.host.Clock.Now().Add(2*t.plan.Broker.ScrubInterval + convergenceTimeout/2)
	type scrubProgress struct{ passes, found, clean int }
	state := make(map[*broker]scrubProgress)
	for _, b := range t.liveBrokers() {
		state[b] = scrubProgress{passes: b.node.Said(logScrubFinished), found: b.node.Said(logSegmentCorrupt)}
	}
	done := func() bool {
		all := true
		for _, b := range t.liveBrokers() {
			c, passes, found := state[b], b.node.Said(logScrubFinished), b.node.Said(logSegmentCorrupt)
			switch {
			case found != c.found:
				c.clean = -1 // the pass that found the corruption does not count as clean
			case passes != c.passes:
				c.clean++
			}
			c.passes, c.found = passes, found
			state[b] = c
			all = all && c.clean >= 2
		}
		return all
	}
	for !done() && t.host.Clock.Now() < deadline {
		t.host.Clock.Sleep(20 * time.Millisecond)
	}
}

// produceToAll produces a batch to every partition with acks=all, and fails the run unless all are acknowledged.
func (t *trial) produceToAll(c *client.Client) bool {
	d := t.world.Draws("liveness")
	a := ActorPlan{Kind: "producer", Idempotent: true, Acks: -1, Records: 2, Bytes: 100}
	producer, p, pending := t.newProducer(c, &a)
	var batches []*client.Batch
	for _, l := range t.partitions() {
		b, x := t.makeBatch(p, l, d, a)
		pending[b] = x
		batches = append(batches, b)
		producer.Send(b)
	}
	began := t.host.Clock.Now()
	for producer.Pump() {
		if t.host.Clock.Now().Sub(began) > convergenceTimeout {
			break
		}
	}
	for _, b := range batches {
		if b.Outcome != client.Acked {
			t.violate(checks.D17, "liveness: %s-%d accepted no produce within %v after the last fault: %v, %v",
				b.Topic, b.Partition, convergenceTimeout, b.Outcome, b.Err)
			return false
		}
	}
	return true
}

// outOfSync describes a partition that, according to b, has no leader or lacks an in-sync replica on a live broker. It
// returns "" if there is none.
func (t *trial) outOfSync(b *broker) string {
	c := t.newClient("look", ActorPlan{First: b.id - 1})
	defer c.Close()
	topics := slices.Clone(t.topics)
	for _, s := range t.ownTopics() {
		topics = append(topics, s.topicState)
	}
	for _, s := range topics {
		if err := c.Refresh(s.plan.Name); err != nil {
			return fmt.Sprintf("metadata of %s: %v", s.plan.Name, err)
		}
		info := c.Topic(s.plan.Name)
		for i := range int(s.partitions) {
			if i >= len(info.Partitions) || info.Partitions[i].Leader < 0 {
				return fmt.Sprintf("%s-%d has no leader", s.plan.Name, i)
			}
			p := info.Partitions[i]
			if !slices.Contains(t.oracle.requestedFactors(s.logs[i]), len(p.Replicas)) {
				return fmt.Sprintf("%s-%d has the replicas %v, want a replication factor in %v",
					s.plan.Name, i, p.Replicas, t.oracle.requestedFactors(s.logs[i]))
			}
			for _, id := range p.Replicas {
				if t.exempt(checks.ExemptLostBroker, t.brokers[id-1].lost != "") || slices.Contains(p.InSync, id) {
					continue
				}
				if !t.exempt(checks.ExemptMissingReplica, t.oracle.awaitsLostBroker(s.logs[i], id)) {
					return fmt.Sprintf("%s-%d: replica %d is not in sync (replicas %v, in sync %v, leader %d)",
						s.plan.Name, i, id, p.Replicas, p.InSync, p.Leader)
				}
			}
		}
	}
	return ""
}
