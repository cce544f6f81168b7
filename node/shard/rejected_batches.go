package shard

import (
	"time"

	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
)

// RejectedBatches remembers rejected batches that idempotent producers will retry. K identifies a producer in a
// partition.
//
// Producers pipeline batches, so the next one may arrive when the cause of the rejection is gone. It must get a
// retriable error too:
//
//   - A partition accepts any first sequence from an unknown producer, and the retried batch would then be out of order
//     permanently. See Precedes.
//   - A known producer would get OUT_OF_ORDER_SEQUENCE_NUMBER. librdkafka then bumps its epoch, and resends the
//     undecided batches of all partitions, which no broker can recognize as duplicates. See Highest.
type RejectedBatches[K comparable] struct {
	// A key is in at most one map. When recent is full, it replaces older.
	recent, older map[K]rejectedRange
}

// rejectedRange has the first sequences of one producer's lowest and highest rejected batch, and when each expires.
type rejectedRange struct {
	lowest, highest           int32
	lowestUntil, highestUntil host.Instant
}

const (
	// rejectionTTL is how long a rejection is remembered. A producer that abandons a batch normally bumps its epoch,
	// but one that does not must not be blocked forever.
	rejectionTTL = 10 * time.Second
	// maxRejections limits each map of RejectedBatches, so at least that many of the latest keys are remembered.
	maxRejections = 1024
)

// Note remembers a rejected batch by its first sequence for rejectionTTL.
func (t *RejectedBatches[K]) Note(key K, sequence int32, now host.Instant) {
	r, _ := t.get(key)
	if r.lowestUntil <= now || !batch.SequenceBefore(r.lowest, sequence) {
		r.lowest, r.lowestUntil = sequence, now.Add(rejectionTTL)
	}
	if r.highestUntil <= now || batch.SequenceBefore(r.highest, sequence) {
		r.highest = sequence
	}
	r.highestUntil = now.Add(rejectionTTL)
	t.put(key, r)
}

// Has reports whether a rejected batch of a producer is remembered, even if it has expired.
func (t *RejectedBatches[K]) Has(key K) bool {
	_, ok := t.get(key)
	return ok
}

// Precedes reports whether a rejected batch with a lower sequence still awaits its retry. If not, the batch with this
// sequence counts as the retry.
func (t *RejectedBatches[K]) Precedes(key K, sequence int32, now host.Instant) bool {
	r, ok := t.get(key)
	switch {
	case !ok:
	case r.highestUntil <= now:
		t.remove(key)
	case r.lowestUntil <= now:
	case batch.SequenceBefore(r.lowest, sequence):
		return true
	default:
		r.lowestUntil = 0
		t.put(key, r)
	}
	return false
}

// Highest returns the producer's rejected batch with the highest sequence, unless its last rejection has expired.
func (t *RejectedBatches[K]) Highest(key K, now host.Instant) Rejection {
	r, _ := t.get(key)
	return Rejection{sequence: r.highest, valid: r.highestUntil > now}
}

func (t *RejectedBatches[K]) get(key K) (rejectedRange, bool) {
	r, ok := t.recent[key]
	if !ok {
		r, ok = t.older[key]
	}
	return r, ok
}

func (t *RejectedBatches[K]) put(key K, r rejectedRange) {
	t.remove(key)
	if t.recent == nil || len(t.recent) >= maxRejections {
		t.older, t.recent = t.recent, make(map[K]rejectedRange)
	}
	t.recent[key] = r
}

func (t *RejectedBatches[K]) remove(key K) {
	delete(t.recent, key)
	delete(t.older, key)
}

// Rejection identifies a batch that recently got a retriable error. The zero value stands for none.
type Rejection struct {
	sequence int32
	valid    bool
}

// unwritten reports whether a partition that expects the sequence next still lacks the batch. Its retry may have gone
// through another connection or leader.
func (r Rejection) unwritten(next int32) bool {
	return r.valid && !batch.SequenceBefore(r.sequence, next)
}

// rejectionTracker remembers the batches that this shard rejected. Those rejected before they reach a shard are tracked
// per client connection.
type rejectionTracker struct {
	clock   host.Clock
	batches RejectedBatches[producerKey]
}

// producerKey identifies one epoch of a producer in a partition.
type producerKey struct {
	partition partition.ID
	producer  int64
	epoch     int16
}

func (t *rejectionTracker) note(p partition.ID, producer int64, epoch int16, sequence int32) {
	t.batches.Note(producerKey{p, producer, epoch}, sequence, t.clock.Now())
}

// noteRequest remembers a rejected request if it is an idempotent batch.
func (t *rejectionTracker) noteRequest(q *request) {
	if b := &q.batch; q.kind == kindBatch && b.Idempotent() {
		t.note(q.partition, b.ProducerID, b.ProducerEpoch, b.BaseSequence)
	}
}

// awaitsRetry reports whether an earlier batch of the request's producer was rejected and has not been retried.
func (t *rejectionTracker) awaitsRetry(q *request) bool {
	key := producerKey{q.partition, q.batch.ProducerID, q.batch.ProducerEpoch}
	return t.batches.Has(key) && t.batches.Precedes(key, q.batch.BaseSequence, t.clock.Now())
}

// retryMayCloseGap reports whether an out-of-order batch is ahead of its producer's next sequence, and the cluster may
// have caused that by a retriable error. The caller must not note its refusal as a rejection: all evidence then expires
// within rejectionTTL, and a true gap gets OUT_OF_ORDER_SEQUENCE_NUMBER.
func (a *admitter) retryMayCloseGap(q *request, p *hostedPartition, producers *partition.Producers) bool {
	b, next := &q.batch, int32(0)
	if producers.Knows(b.ProducerID, b.ProducerEpoch) {
		next = batch.AddSequence(producers.Of(b.ProducerID).LastSequence, 1)
	}
	if !batch.SequenceBefore(next, b.BaseSequence) {
		return false
	}
	key, now := producerKey{q.partition, b.ProducerID, b.ProducerEpoch}, a.host.Clock.Now()
	// Metadata names only replicas as leaders, so a single replica has seen every rejection itself.
	if len(a.tracker.peers) > 0 && a.gaps.observe(key, next, now) {
		return true
	}
	byShard := a.rejected.batches.Highest(key, now)
	return byShard.unwritten(next) || q.rejected.unwritten(next) || a.recentlyAcquired(p)
}

// mayOvertakeFirstBatch reports whether a batch of an unknown producer, which does not start at sequence 0, must get a
// retriable error. The producer may have expired, or its first batch may have gone to a replica that does not lead.
func (a *admitter) mayOvertakeFirstBatch(q *request, p *hostedPartition) bool {
	if a.recentlyAcquired(p) {
		return true
	}
	key := producerKey{q.partition, q.batch.ProducerID, q.batch.ProducerEpoch}
	return len(a.tracker.peers) > 0 && a.gaps.awaitsRetry(key, q.batch.BaseSequence, a.host.Clock.Now())
}

// recentlyAcquired reports whether this leader took over a partition within rejectionTTL, by election or migration. It
// does not know what the previous leader rejected, so a batch with a nonzero sequence may have overtaken an earlier
// one. An election does not count in a shard with one replica, or at leader epoch 0.
func (a *admitter) recentlyAcquired(p *hostedPartition) bool {
	since := p.settledAt
	if len(a.tracker.peers) > 0 && leaderEpoch(p.base, a.term) > 0 {
		since = max(since, a.elected)
	}
	return since != 0 && a.host.Clock.Now().Sub(since) <= rejectionTTL
}
