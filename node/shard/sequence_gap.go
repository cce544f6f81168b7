package shard

import (
	"maps"
	"time"

	"millrace/node/host"
	"millrace/partition/batch"
)

const (
	// maxGaps limits the size of sequenceGaps.
	maxGaps = 4096
	// gapMemory is the age at which a gap may be discarded to make space. It exceeds rejectionTTL by far more than a
	// client's backoff, because a discarded gap counts as new again.
	gapMemory = time.Minute
)

// sequenceGaps remembers since when a leader has lacked the next batch of each producer. A replica that cannot reach
// the leader names another one in Metadata, so a batch can be rejected where the leader never learns of it.
type sequenceGaps struct {
	byProducer map[producerKey]sequenceGap
}

// sequenceGap is a missing sequence, and the time at which a later one first arrived.
type sequenceGap struct {
	missing int32
	since   host.Instant
}

// observe records that a batch has skipped the sequence missing, and reports whether that gap is younger than
// rejectionTTL. It reports false if the table is full: without a start time, a true gap would stay retriable forever.
func (g *sequenceGaps) observe(key producerKey, missing int32, now host.Instant) bool {
	gap, known := g.byProducer[key]
	if known && gap.missing == missing {
		return now.Sub(gap.since) < rejectionTTL
	}
	if !known && !g.makeSpace(now) {
		return false
	}
	g.byProducer[key] = sequenceGap{missing, now}
	return true
}

// awaitsRetry reports whether the first sequence of an unknown producer must be rejected. It rejects the lowest
// sequence once, and higher ones until that has been retried, for at most rejectionTTL. Clients retry from their oldest
// unacknowledged batch, so an earlier one arrives before that retry, and an expired producer waits for only one
// backoff. Like observe, it reports false if the table is full.
func (g *sequenceGaps) awaitsRetry(key producerKey, first int32, now host.Instant) bool {
	gap, known := g.byProducer[key]
	if known && !batch.SequenceBefore(first, gap.missing) {
		return first != gap.missing && now.Sub(gap.since) < rejectionTTL
	}
	if !known && !g.makeSpace(now) {
		return false
	}
	g.byProducer[key] = sequenceGap{first, now}
	return true
}

// makeSpace discards the old gaps of a full table, and reports whether another gap fits.
func (g *sequenceGaps) makeSpace(now host.Instant) bool {
	if g.byProducer == nil {
		g.byProducer = map[producerKey]sequenceGap{}
	}
	if len(g.byProducer) >= maxGaps {
		maps.DeleteFunc(g.byProducer, func(_ producerKey, gap sequenceGap) bool {
			return now.Sub(gap.since) >= gapMemory
		})
	}
	return len(g.byProducer) < maxGaps
}
