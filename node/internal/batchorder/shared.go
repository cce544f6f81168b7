package batchorder

import (
	"time"

	"millrace/internal/base/limits"
	"millrace/internal/base/tasks"
	"millrace/node/host"
)

// Verdict is the decision about the batch of an unknown producer.
type Verdict uint8

const (
	// Accept means that no earlier batch is missing.
	Accept Verdict = iota
	// Reject means that the batch must get a retriable error. The table has noted it.
	Reject
	// Ask means that the batch may be accepted if all brokers clear it; see [Inquiry].
	Ask
)

// Inquiry asks all brokers whether they have rejected a batch before the given one.
type Inquiry struct {
	Batch
	// Reply is called once, with true if no broker has, and every replica has responded. It must not block.
	Reply func(cleared bool)
}

// Table remembers the batches to which a broker has given a retriable error. Any task may use it. A stored batch of a
// known producer does not touch it.
type Table struct {
	clock host.Clock
	// memory returns for how long a rejection counts.
	memory func() time.Duration
	// generation is the size of a generation of expired producers.
	generation int
	lock       tasks.Lock
	state      table
}

// NewTable returns an empty table. expiration returns producer.id.expiration.ms, and may be nil.
func NewTable(h host.Host, expiration func() time.Duration) *Table {
	t := &Table{clock: h.Clock, memory: longestMemory, lock: tasks.NewLock(h.Tasks)}
	t.generation = partitionsPerGeneration * limits.ExpiredProducers.On(h)
	if expiration != nil {
		// An older rejection proves nothing: its batch may have been stored elsewhere, before the producer expired.
		t.memory = func() time.Duration { return min(max(expiration(), Window), maxMemory) }
	}
	return t
}

func longestMemory() time.Duration { return maxMemory }

// at calls do under the lock.
func (t *Table) at(do func(moment)) {
	t.lock.Do(func() { do(moment{t.clock.Now(), t.memory}) })
}

// Note remembers that a batch has got a retriable error. It must precede the decision about the next batch of the
// connection. Repeating it is harmless.
func (t *Table) Note(b Batch) { t.at(func(m moment) { t.state.note(b, m) }) }

// NoteExpired remembers the next batches of producers that a replica discards.
func (t *Table) NoteExpired(next []Batch) {
	t.lock.Do(func() {
		for _, b := range next {
			t.state.expired.add(b, t.generation)
		}
	})
}

// Start judges the batch of a producer that its partition does not know. unsure is set if an earlier batch may have
// gone where no broker can tell.
func (t *Table) Start(b Batch, unsure bool) (v Verdict) {
	t.at(func(m moment) { v = t.state.start(b, unsure, m) })
	return v
}

// Resume takes the place of Start if the partition itself remembers that the producer expired just before this batch,
// which is therefore accepted.
func (t *Table) Resume(b Batch) { t.at(func(m moment) { t.state.acceptsRetry(b, m.now) }) }

// Clears is this broker's response to an [Inquiry]: it is certain to have rejected no earlier batch.
func (t *Table) Clears(b Batch) (cleared bool) {
	t.at(func(m moment) { cleared = t.state.clears(b, m) })
	return cleared
}

// GapMayClose reports whether a batch that skips the sequence missing must get a retriable error instead of
// OUT_OF_ORDER_SEQUENCE_NUMBER. unsure is set if another broker may have rejected the missing batch.
func (t *Table) GapMayClose(b Batch, missing int32, unsure bool) (retriable bool) {
	t.at(func(m moment) { retriable = t.state.gapMayClose(b, missing, unsure, m) })
	return retriable
}

// Follows reports whether a batch follows a rejected one that has not been retried. It is for batches that a mirror
// forwards, whose sequences another cluster checks.
func (t *Table) Follows(b Batch) (follows bool) {
	t.at(func(m moment) { follows = t.state.follows(b, m) })
	return follows
}
