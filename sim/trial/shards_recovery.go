package trial

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/sim/internal/checks"
)

// When a partition loses half of its two or four replicas, the cluster fences its shard and reassigns it to the
// survivors. It adds replicas again once the brokers are back. This file has what the checks forgive for that.

// noteLostMajorities notes the fenced shards, and the partitions that are in one or have left one.
func (o *shardTracker) noteLostMajorities() {
	for _, s := range o.image.Shards.All {
		if s.Fence != nil && !slices.ContainsFunc(o.fenced, func(x *catalog.Shard) bool { return x.ID == s.ID }) {
			o.fenced = append(o.fenced, s)
		}
	}
	for _, t := range o.image.Topics.All {
		for i := range t.Partitions {
			if p := t.Partitions[i]; p.Wants > 0 || o.image.Fence(p.Shard) != nil {
				o.lostMajority[partitionKey{wire.UUID(t.ID), int32(i)}] = true
			}
		}
	}
}

func isEven(n int) bool { return n%2 == 0 }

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

// lostHalf reports whether a partition was given an even number of replicas, and has lost their majority.
func (o *oracle) lostHalf(l *partitionLog) bool {
	o.shards.newest()
	return o.shards.lostMajority[partitionKey{l.topic.id, l.index}] && slices.ContainsFunc(o.requestedFactors(l), isEven)
}

// mayHaveRecovered reports whether replicas can result from the loss of half of an earlier list: they overlap it, and
// are no more.
func (o *shardTracker) mayHaveRecovered(x *assignmentHistory, replicas []int32) bool {
	o.newest()
	return o.lostMajority[x.key] && slices.ContainsFunc(x.allowed, func(had []int32) bool {
		overlaps := slices.ContainsFunc(replicas, func(id int32) bool { return slices.Contains(had, id) })
		return isEven(len(had)) && len(replicas) <= len(had) && overlaps
	})
}

// mayHaveDropped reports whether replicas is the list from before a requested reassignment whose target, an even number
// of brokers, has lost its majority.
func (o *shardTracker) mayHaveDropped(x *assignmentHistory, replicas []int32) bool {
	o.newest()
	return x.allows(replicas) && slices.ContainsFunc(x.possible, func(s assignmentState) bool {
		targeted := func(m catalog.Member) bool { return slices.Contains(s.target, m.Node) }
		return isEven(len(s.target)) && slices.ContainsFunc(o.fenced, func(f *catalog.Shard) bool {
			return len(f.Members) == len(s.target) && all(f.Members, targeted)
		})
	})
}

// hasRequestedFactor reports whether a recovered cluster may show a partition with that many replicas.
func (o *oracle) hasRequestedFactor(l *partitionLog, replicas int) bool {
	t := o.trial
	requested := slices.Contains(o.requestedFactors(l), replicas)
	return t.exempt(checks.ExemptMissingReplica, !requested && o.lostHalf(l) && t.hasFailedBroker()) || requested
}

// survivesAlone reports whether b has, or is about to have, the only copy of a partition that has lost other replicas.
func (o *shardTracker) survivesAlone(b *broker) bool {
	image := o.newest()
	if image == nil {
		return false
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
