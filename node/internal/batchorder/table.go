package batchorder

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"time"

	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
)

const (
	// Window is how long a retry is awaited. A producer that abandons a batch normally bumps its epoch, but one that
	// does not must not be blocked forever.
	Window = 10 * time.Second
	// maxMemory is the longest time for which a rejection counts. It exceeds the request timeouts of all clients.
	maxMemory = 10 * time.Minute
	// maxEntries limits a table to a few megabytes.
	maxEntries = 32768
	// sweepEvery limits how often a full table is searched for old entries.
	sweepEvery = time.Second
)

// Key identifies one epoch of a producer in a partition.
type Key struct {
	Partition partition.ID
	Producer  int64
	Epoch     int16
}

// Compare orders keys, so that a map of them can be visited in a fixed order.
func (k Key) Compare(other Key) int {
	return cmp.Or(
		bytes.Compare(k.Partition.Topic[:], other.Partition.Topic[:]),
		cmp.Compare(k.Partition.Index, other.Partition.Index),
		cmp.Compare(k.Producer, other.Producer),
		cmp.Compare(k.Epoch, other.Epoch))
}

// class puts the producers into a bounded number of classes. Their ids are mostly consecutive.
func (k Key) class() int64 { return k.Producer % maxEntries }

// Batch identifies a batch of an idempotent producer by its first sequence.
type Batch struct {
	Key
	Sequence int32
}

// Of returns the identity of a batch for a partition.
func Of(p partition.ID, h *batch.Header) Batch {
	return Batch{Key{p, h.ProducerID, h.ProducerEpoch}, h.BaseSequence}
}

// IDOfName returns the topic ID under which a broker notes the batches for a topic name that it does not know.
func IDOfName(topic string) [16]byte {
	sum := sha256.Sum256([]byte(topic))
	return [16]byte(sum[:16])
}

// rejections are those of one Key.
type rejections struct {
	// lowest is the lowest rejected sequence, and lastAt the time of the last rejection.
	lowest int32
	// awaited is the sequence whose retry is awaited, since awaitedAt. It is lowest until that counts as abandoned.
	awaited int32
	// missing is the sequence that a later batch has skipped at gapAt. gapAt is 0 if there is no gap.
	missing                  int32
	lastAt, awaitedAt, gapAt host.Instant
}

// table is the pure state of a [Table].
type table struct {
	entries map[Key]rejections
	// fullAt is when an entry last found no space, or 0.
	sweptAt, fullAt host.Instant
	// forgottenAt is the time of the latest rejection that was dropped for lack of space, by Key.class. So a flood of
	// rejections leaves the evidence about most other producers intact.
	forgottenAt map[int64]host.Instant
	expired     expired
}

// moment is the time of an operation, and how long ago a rejection may have been to count.
type moment struct {
	now    host.Instant
	memory func() time.Duration
}

// remembers reports whether an event at the given time, or 0 for none, still counts.
func (m moment) remembers(at host.Instant) bool { return at != 0 && m.now.Sub(at) < m.memory() }

// put stores an entry. A full table keeps the entries of the last Window instead of making space: if it evicted them, a
// burst of retries could evict each other's entries without end.
func (t *table) put(key Key, r rejections, now host.Instant) {
	if t.entries == nil {
		t.entries = map[Key]rejections{}
	}
	if _, ok := t.entries[key]; ok || t.makeSpace(now) {
		t.entries[key] = r
		return
	}
	t.fullAt = now
	t.forget(key, now)
}

// forget notes that a rejection at the given time is no longer in the table.
func (t *table) forget(key Key, at host.Instant) {
	if t.forgottenAt == nil {
		t.forgottenAt = map[int64]host.Instant{}
	}
	t.forgottenAt[key.class()] = max(t.forgottenAt[key.class()], at)
}

// makeSpace drops the old entries of a full table, and reports whether another entry fits.
func (t *table) makeSpace(now host.Instant) bool {
	if len(t.entries) < maxEntries || now.Sub(t.sweptAt) < sweepEvery {
		return len(t.entries) < maxEntries
	}
	t.sweptAt = now
	//host:ordered each deletion depends only on its entry
	for key, r := range t.entries {
		if now.Sub(r.lastAt) >= Window {
			t.forget(key, r.lastAt)
			delete(t.entries, key)
		}
	}
	return len(t.entries) < maxEntries
}

// withRejection returns the entry of a batch's producer, with that batch added. A lower batch that has not been
// retried for a Window counts as abandoned.
func (t *table) withRejection(b Batch, m moment) rejections {
	r, ok := t.entries[b.Key]
	if !t.precedes(b, m) {
		r.lowest = b.Sequence
	}
	waits := ok && batch.SequenceBefore(r.awaited, b.Sequence) && m.now.Sub(r.awaitedAt) < Window
	if !waits {
		r.awaited, r.awaitedAt = b.Sequence, m.now
	}
	if b.Sequence == r.missing {
		r.gapAt = 0 // this rejection explains the gap anew
	}
	r.lastAt = m.now
	return r
}

func (t *table) note(b Batch, m moment) { t.put(b.Key, t.withRejection(b, m), m.now) }

// precedes reports whether a rejection of an earlier batch is remembered.
func (t *table) precedes(b Batch, m moment) bool {
	r := t.entries[b.Key]
	return m.remembers(r.lastAt) && batch.SequenceBefore(r.lowest, b.Sequence)
}

// clears reports whether it is certain that no earlier batch was rejected.
func (t *table) clears(b Batch, m moment) bool {
	return !t.precedes(b, m) && !m.remembers(t.forgottenAt[b.class()])
}

// retries reports whether a producer has gone back to the awaited batch, or further.
func (t *table) retries(b Batch, now host.Instant) bool {
	r, ok := t.entries[b.Key]
	if !ok || batch.SequenceBefore(r.awaited, b.Sequence) {
		return false
	}
	if r.awaited != b.Sequence { // a leader change may still drop b, and its successor must then not pass as a retry
		r.awaited, r.awaitedAt = b.Sequence, now
		t.put(b.Key, r, now)
	}
	return true
}

// acceptsRetry is retries for the batch of an unknown producer, which is then accepted.
func (t *table) acceptsRetry(b Batch, now host.Instant) bool {
	if !t.retries(b, now) {
		return false
	}
	if t.fullAt != 0 && now.Sub(t.fullAt) < Window { // other producers may wait for its space
		t.forget(b.Key, t.entries[b.Key].lastAt)
		delete(t.entries, b.Key)
	}
	return true
}

func (t *table) start(b Batch, unsure bool, m moment) Verdict {
	switch {
	case t.acceptsRetry(b, m.now), b.Sequence == 0, t.expired.continuedBy(b):
		return Accept
	case unsure, !t.clears(b, m):
		t.note(b, m)
		return Reject
	}
	return Ask
}

func (t *table) gapMayClose(b Batch, missing int32, unsure bool, m moment) bool {
	r := t.entries[b.Key]
	if r.gapAt != 0 && r.missing == missing {
		return m.now.Sub(r.gapAt) < Window
	}
	if !unsure && t.clears(b, m) {
		return false
	}
	r = t.withRejection(b, m)
	r.missing, r.gapAt = missing, m.now
	t.put(b.Key, r, m.now)
	return true
}

// follows reports whether a batch follows a rejected one that has not been retried. A retry removes the entry.
func (t *table) follows(b Batch, m moment) bool {
	if t.retries(b, m.now) {
		delete(t.entries, b.Key)
	}
	return t.precedes(b, m)
}
