package shard

import (
	"time"

	"millrace/node/host"
	"millrace/partition"
)

// TurnedAway are the batches of idempotent producers that were refused and will come again. K is a producer in a
// partition.
//
// Producers send several batches without waiting: the next one may come when what the refusal was for is over. A partition
// that does not know the producer lets it begin at any sequence, and the first batch would be out of order for ever. So a
// partition that does not know the producer refuses what comes behind a refused batch, too, until that one has come again.
type TurnedAway[K comparable] struct{ batches map[K]turnedAwayBatch }

type turnedAwayBatch struct {
	sequence int32
	until    host.Instant
}

const (
	// turnedAwayTime bounds how long a refusal stands: a producer that gives a batch up goes on with another epoch, but one
	// that does not must not be refused for ever.
	turnedAwayTime = 10 * time.Second
	// mostTurnedAway bounds how many are remembered.
	mostTurnedAway = 1024
)

// Note remembers a refused batch by its first sequence.
func (t *TurnedAway[K]) Note(key K, sequence int32, now host.Instant) {
	was, ok := t.batches[key]
	if ok && was.until > now && was.sequence < sequence {
		return
	}
	if t.batches == nil || len(t.batches) >= mostTurnedAway {
		t.batches = make(map[K]turnedAwayBatch)
	}
	t.batches[key] = turnedAwayBatch{sequence, now.Add(turnedAwayTime)}
}

// Has says that a refused batch of a producer is remembered.
func (t *TurnedAway[K]) Has(key K) bool {
	_, ok := t.batches[key]
	return ok
}

// Precedes says that a batch comes behind one that was refused and has not come again.
func (t *TurnedAway[K]) Precedes(key K, sequence int32, now host.Instant) bool {
	was, ok := t.batches[key]
	if !ok {
		return false
	}
	if was.until > now && was.sequence < sequence {
		return true
	}
	delete(t.batches, key)
	return false
}

// turnedAway are the batches that a shard's leader refused. What is refused before it reaches a shard is remembered by its
// connection.
type turnedAway struct {
	clock   host.Clock
	batches TurnedAway[producerKey]
}

// producerKey is an epoch of a producer in a partition.
type producerKey struct {
	partition partition.ID
	producer  int64
	epoch     int16
}

func (t *turnedAway) note(p partition.ID, producer int64, epoch int16, sequence int32) {
	t.batches.Note(producerKey{p, producer, epoch}, sequence, t.clock.Now())
}

// request notes the batch of a refused request, if it is one that has a sequence.
func (t *turnedAway) request(q *request) {
	if b := &q.batch; q.kind == kindBatch && b.Idempotent() {
		t.note(q.partition, b.ProducerID, b.ProducerEpoch, b.BaseSequence)
	}
}

// precede says that the batch of a request comes behind one that was refused and has not come again.
func (t *turnedAway) precede(q *request) bool {
	key := producerKey{q.partition, q.batch.ProducerID, q.batch.ProducerEpoch}
	return t.batches.Has(key) && t.batches.Precedes(key, q.batch.BaseSequence, t.clock.Now())
}

// inherited says that a partition came to this leader less than turnedAwayTime ago, by an election or from another shard. What
// was refused or dropped before is not known here, so any batch but a producer's first may have overtaken one.
func (a *admitter) inherited(p *hostedPartition) bool {
	since := p.settled
	if len(a.others.list) > 0 && leaderEpoch(p.base, a.term) > 0 {
		since = max(since, a.elected)
	}
	return since != 0 && a.host.Clock.Now().Sub(since) <= turnedAwayTime
}
