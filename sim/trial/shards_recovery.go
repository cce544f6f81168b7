package trial

import (
	"slices"

	"millrace/net/wire"
	"millrace/node"
	"millrace/node/catalog"
	"millrace/sim/internal/checks"
)

// When a partition loses two of four replicas, the cluster rescues it: it fences its
// shard and reassigns it to the survivors, until the brokers are back.
// This file has what the checks forgive for that.

// noteLostMajorities notes the partitions that are in a fenced shard, or have left one.
func (o *shardTracker) noteLostMajorities() {
	for _, t := range o.image.Topics.All {
		for i := range t.Partitions {
			if p := t.Partitions[i]; p.Wants > 0 || o.image.Fence(p.Shard) != nil {
				key := partitionKey{wire.UUID(t.ID), int32(i)}
				o.lostMajority[key] = true
			}
		}
	}
}

// mayRescue reports whether an outage may lead to the rescue of a partition with that many replicas.
func (p *Plan) mayRescue(replicas int) bool {
	return replicas%2 == 0 && replicas > 2
}

// requestedFactors returns the replication factors that clients have asked for: at the partition's creation, and in
// reassignments. As in Kafka, an added partition gets the factor of partition 0.
func (o *oracle) requestedFactors(l *partitionLog) []int {
	factors := []int{int(l.topic.plan.Replicas)}
	if l.index > 0 && l.index >= l.topic.plan.Partitions {
		factors = o.requestedFactors(l.topic.logs[0])
	}
	if x := o.assignments.byKey[partitionKey{l.topic.id, l.index}]; x != nil {
		factors = append(factors, x.factors...)
	}
	return factors
}

// lostHalf reports whether a partition was rescued, and was given a number of replicas that allows that.
func (o *oracle) lostHalf(l *partitionLog) bool {
	o.shards.newest()
	rescued := o.shards.lostMajority[partitionKey{l.topic.id, l.index}]
	return rescued && slices.ContainsFunc(o.requestedFactors(l), o.trial.plan.mayRescue)
}

// mayHaveRecovered reports whether replicas can result from the loss of half of an earlier list: they overlap it, and
// are no more.
func (o *shardTracker) mayHaveRecovered(x *assignmentHistory, replicas []int32) bool {
	o.newest()
	return o.lostMajority[x.key] && slices.ContainsFunc(x.allowed, func(had []int32) bool {
		overlaps := slices.ContainsFunc(replicas, func(id int32) bool { return slices.Contains(had, id) })
		return o.trial.plan.mayRescue(len(had)) && len(replicas) <= len(had) && overlaps
	})
}

// awaitsLostBroker reports whether a rescued partition lacks its replica on one broker, and may wait for a lost one.
func (o *oracle) awaitsLostBroker(l *partitionLog, missing int32) bool {
	owner := o.shards.owners([]*partitionLog{l})[0]
	if !o.lostHalf(l) || owner.has(int(missing)) {
		return false
	}
	down := filter(owner.nodes, func(id int) bool { return o.trial.isLost(int32(id)) })
	return 2*len(down) >= owner.replicas
}

// cannotTruncate reports whether a mirror's truncation of a partition would wait for a lost broker.
func (o *shardTracker) cannotTruncate(l *partitionLog) bool {
	image, id := o.newest(), catalog.PartitionID{Topic: catalog.ID(l.topic.id), Index: l.index}
	if m, moving := image.Moves.Get(id); moving {
		return slices.ContainsFunc(m.Replicas, o.trial.isLost)
	}
	_, p, ok := image.Partition(id)
	return ok && len(p.Replicas) == 2 && slices.ContainsFunc(p.Replicas, o.trial.isLost)
}

func (t *trial) isLost(id int32) bool { return t.brokers[id-1].lost != "" }

// holderOf returns the broker that holds a shard's grant, or 0.
func holderOf(s *catalog.Shard) int {
	for _, m := range s.Members {
		if m.Replica == s.Grant.Holder {
			return int(m.Node)
		}
	}
	return 0
}

// mayHoldGrant reports whether b holds a shard's grant, or has a reason to claim it. A claim can commit after b's end.
func (b *broker) mayHoldGrant(s *catalog.Shard) bool {
	t := b.trial
	own := slices.IndexFunc(s.Members, func(m catalog.Member) bool { return int(m.Node) == b.id })
	if own < 0 || s.Grant.Holder != 0 {
		return holderOf(s) == b.id
	}
	peer := t.brokers[s.Members[1-own].Node-1]
	cut := t.world.Cuts(b.node, peer.node) || t.world.Cuts(peer.node, b.node)
	silent := b.up() && node.PeerAbsent(b.running, s.ID) // that lasts until they have reconnected
	return cut || silent || !peer.up() || peer.stopping || peer.node.Paused()
}

// survivesAlone reports whether b has, or is about to have, the only copy of a partition that has lost other replicas.
func (o *shardTracker) survivesAlone(b *broker) bool {
	image := o.newest()
	if image == nil {
		return false
	}
	for _, s := range image.Shards.All {
		if s.Partitions > 0 && image.UsesGrant(s) && b.mayHoldGrant(s) {
			return true
		}
	}
	for topic := range image.StoredTopics {
		for _, p := range topic.Partitions {
			reduced := p.Wants > 0 || image.Fence(p.Shard) != nil
			if reduced && slices.Contains(p.Replicas, int32(b.id)) {
				return true
			}
		}
	}
	return false
}

// awaitOtherCopies waits until the loss of b's disk destroys no last copy. It returns false if the load ends first.
func (t *trial) awaitOtherCopies(b *broker) bool {
	spare := func() bool { return !t.oracle.shards.survivesAlone(b) }
	if !t.exempt(checks.ExemptLastCopy, !spare()) {
		return true
	}
	return t.waitDuringLoad(progressTimeout, spare) && spare()
}
