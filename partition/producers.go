package partition

import (
	"math"
	"slices"

	"millrace/partition/batch"
)

const (
	// rememberedBatches is how many of a producer's latest batches are recognized as duplicates. It equals the number
	// of requests that an idempotent client may have in flight.
	rememberedBatches = 5
	// ProducerExpiration is the default of producer.id.expiration.ms: how long an idle producer's state is kept, in
	// milliseconds of entry time.
	ProducerExpiration = 86_400_000
	// forkShrinkThreshold is the size above which a fork (see Producers.Fork) drops entries that equal its parent's.
	forkShrinkThreshold = 256
)

// Sequence holds the fields of a batch header that idempotence checks use.
type Sequence struct {
	ProducerID    int64
	Epoch         int16
	First         int32
	LastDelta     int32 // records - 1
	Transactional bool
}

// SequenceOf extracts the Sequence of a batch header.
func SequenceOf(h *batch.Header) Sequence {
	return Sequence{ProducerID: h.ProducerID, Epoch: h.ProducerEpoch, First: h.BaseSequence, LastDelta: h.LastOffsetDelta,
		Transactional: h.Transactional()}
}

// Last returns the sequence number of the last record.
func (s *Sequence) Last() int32 { return batch.AddSequence(s.First, s.LastDelta) }

// Verdict is the result of Producers.Check for a batch that is not rejected.
type Verdict uint8

const (
	// Accept means that the batch is new and should be appended.
	Accept Verdict = iota
	// Duplicate means that the batch is a retry. The response carries the base offset of the original.
	Duplicate
)

// producerBatch holds the sequence range, base offset and largest timestamp of an appended batch.
type producerBatch struct {
	first, last int32
	base        int64
	timestamp   int64
}

// producer is the state of one producer id. It has no pointers, so the garbage collector does not scan it.
type producer struct {
	epoch int16
	// batchCount <= rememberedBatches is the number of valid elements of window.
	batchCount uint8
	// dirty is set if the state has changed since the table was last packed. active is set if its last two writes were
	// at most activeInterval apart. Neither is encoded.
	dirty, active bool
	// coordinatorEpoch is from the last marker, and transactionStart is the first offset of the open transaction; -1 if
	// none.
	coordinatorEpoch int32
	transactionStart int64
	wall             int64
	window           [rememberedBatches]producerBatch
}

// batches returns the latest batches of the current epoch, oldest first.
func (e *producer) batches() []producerBatch { return e.window[:e.batchCount] }

// remember adds a batch, and drops the oldest if the window is full.
func (e *producer) remember(b producerBatch) {
	if e.batchCount == rememberedBatches {
		copy(e.window[:], e.window[1:])
		e.batchCount--
	}
	e.window[e.batchCount] = b
	e.batchCount++
}

// Producers is the table of idempotent producers of a partition: for each the epoch and the last five batches. It is a
// pure state machine and belongs to one task.
type Producers struct {
	parent *Producers
	// recent holds recently updated producers in decoded form. They override their entries in pages. A fork has no
	// pages.
	recent map[int64]*producer
	pages  []producerPage
	// pageBytes is the size of the data of all pages.
	pageBytes int
	// count is the number of distinct producers in recent and pages. A fork does not maintain it.
	count int
	// inactive counts the producers that were new or idle when they entered recent, since the table was last packed.
	inactive int
	// A fork shrinks when len(recent) >= max(shrinkAt, forkShrinkThreshold).
	shrinkAt int
	// lastExpiry is the entry time of the last search for expired producers.
	lastExpiry int64
	// expired are the producers that were discarded last, oldest first. Images share the list, so it is copy-on-write.
	expired []expiredProducer
}

// NewProducers returns an empty table.
func NewProducers() *Producers { return &Producers{recent: map[int64]*producer{}} }

func (p *Producers) find(id int64) *producer {
	for ; p != nil; p = p.parent {
		if e := p.recent[id]; e != nil {
			return e
		}
		var e producer
		if findPacked(p.pages, id, &e) {
			return new(e)
		}
	}
	return nil
}

// Knows reports whether the table has a batch of the producer in the given epoch.
func (p *Producers) Knows(id int64, epoch int16) bool {
	e := p.find(id)
	return e != nil && e.epoch == epoch && e.batchCount > 0
}

// Check validates a batch's epoch and sequence numbers. For a Duplicate it returns the base offset and largest
// timestamp of the original. Errors are of type *batch.Error. All rules but the second are Kafka's.
//
//   - An unknown producer may start at any sequence, because its state may have expired.
//   - A transactional batch is rejected if it starts where one of an ended transaction did. See reusesSequence.
//   - A batch with the epoch and sequence range of one of the last five is a duplicate.
//   - An older epoch is rejected, and a newer one must start at sequence 0.
//   - A non-transactional batch is rejected while the producer has an open transaction.
//   - Otherwise the sequence must continue the last batch, wrapping from 2^31-1 to 0.
func (p *Producers) Check(s Sequence) (v Verdict, base, timestamp int64, err error) {
	if s.ProducerID <= batch.NoProducer {
		return Accept, 0, 0, nil
	}
	e := p.find(s.ProducerID)
	if e == nil {
		return Accept, 0, 0, nil
	}
	if e.reusesSequence(s) {
		return Accept, 0, 0, refuse(batch.UnknownProducerID,
			"producer %d, epoch %d, has used sequence %d in a transaction that has ended", s.ProducerID, s.Epoch, s.First)
	}
	if s.Epoch == e.epoch {
		for _, b := range e.batches() {
			if b.first == s.First && b.last == s.Last() {
				return Duplicate, b.base, b.timestamp, nil
			}
		}
	}
	if s.Epoch < e.epoch {
		return Accept, 0, 0, refuse(batch.InvalidProducerEpoch, "epoch %d of producer %d is older than its epoch %d",
			s.Epoch, s.ProducerID, e.epoch)
	}
	last := batch.NoSequence
	if s.Epoch == e.epoch && e.batchCount > 0 {
		last = e.window[e.batchCount-1].last
	}
	next := int32(0)
	if last != batch.NoSequence {
		next = batch.AddSequence(last, 1)
	}
	if !s.Transactional && e.transactionStart >= 0 {
		return Accept, 0, 0, refuse(batch.InvalidTxnState,
			"producer %d has an open transaction, and the batch does not belong to it", s.ProducerID)
	}
	if s.First != next {
		return Accept, 0, 0, refuse(batch.OutOfOrderSequenceNumber,
			"sequence %d of producer %d, epoch %d, does not follow %d of epoch %d",
			s.First, s.ProducerID, s.Epoch, last, e.epoch)
	}
	return Accept, 0, 0, nil
}

// reusesSequence reports whether a transactional batch starts at the sequence of a batch whose transaction has ended.
// No client waits for such a retry, but librdkafka gives new records the sequence of a batch that an abort has purged.
// As a duplicate they would be acknowledged and lost. UNKNOWN_PRODUCER_ID makes the client abort and bump its epoch,
// whereas OUT_OF_ORDER_SEQUENCE_NUMBER would be fatal to it.
func (e *producer) reusesSequence(s Sequence) bool {
	if !s.Transactional || s.Epoch != e.epoch {
		return false
	}
	for _, b := range e.batches() {
		if b.first == s.First {
			return e.transactionStart < 0 || b.base < e.transactionStart
		}
	}
	return false
}

// lastOffsets maps each producer id to the last offset of its last batch.
func (m ProducersImage) lastOffsets() map[int64]int64 {
	last := make(map[int64]int64, m.count)
	for id, e := range m.all {
		batches := e.batches()
		if n := len(batches); n > 0 {
			b := &batches[n-1]
			last[id] = b.base + int64((b.last-b.first)&math.MaxInt32)
		}
	}
	return last
}

// Undo holds the state needed to revert one Update or End. Several must be reverted in reverse order.
type Undo struct {
	id int64
	// previous is meaningful only if the table itself, and not just its parent, had the producer.
	previous       producer
	existed, valid bool
}

// Update records an appended batch with entry time wall, unless it has no producer id. Passing the result to Undo
// reverts it.
func (p *Producers) Update(s Sequence, base, maxTimestamp, wall int64) (u Undo) {
	if s.ProducerID <= batch.NoProducer {
		return u
	}
	e := p.modify(s.ProducerID, s.Epoch, wall, &u)
	if s.Transactional && e.transactionStart < 0 {
		e.transactionStart = base
	}
	e.remember(producerBatch{s.First, s.Last(), base, maxTimestamp})
	return u
}

// OpenSince returns the first offset of the producer's open transaction, -1 when there is none.
func (p *Producers) OpenSince(id int64) int64 {
	if e := p.find(id); e != nil {
		return e.transactionStart
	}
	return -1
}

// End records a marker: it closes the producer's transaction and sets its epoch. If the epoch changes, sequence numbers
// restart at 0. Passing the result to Undo reverts it.
func (p *Producers) End(id int64, epoch int16, coordinatorEpoch int32, wall int64) (u Undo) {
	e := p.modify(id, epoch, wall, &u)
	e.coordinatorEpoch = coordinatorEpoch
	e.transactionStart = -1
	return u
}

// modify records a write of a producer in the given epoch, and returns its state for the caller to change in place. It
// saves the previous state in u.
func (p *Producers) modify(id int64, epoch int16, wall int64, u *Undo) *producer {
	e, existed := p.recent[id]
	if !existed {
		e, existed = p.load(id, wall)
	}
	*u = Undo{id: id, previous: *e, existed: existed, valid: true}
	if e.epoch != epoch {
		e.epoch = epoch
		e.batchCount = 0
	}
	e.active = existed && wall-e.wall <= activeInterval
	e.dirty = true
	e.wall = wall
	return e
}

// set replaces a producer's state.
func (p *Producers) set(id int64, e producer) { *p.modify(id, e.epoch, e.wall, new(Undo)) = e }

// load adds a producer to p.recent: from the pages, from the parent, or as a new one. packed reports the first case.
func (p *Producers) load(id, wall int64) (e *producer, packed bool) {
	e = &producer{coordinatorEpoch: -1, transactionStart: -1}
	if p.parent == nil {
		packed = p.unpack(id, wall, e)
	} else {
		if len(p.recent) >= max(forkShrinkThreshold, p.shrinkAt) {
			p.Shrink()
		}
		if above := p.parent.find(id); above != nil {
			*e = *above
		}
	}
	p.recent[id] = e
	return e, packed
}

// Undo reverts the Update or End that returned u.
func (p *Producers) Undo(u Undo) {
	switch {
	case !u.valid:
	case u.existed:
		p.recent[u.id] = new(u.previous)
	case p.parent == nil:
		p.remove(u.id)
	default:
		delete(p.recent, u.id)
	}
}

// Fork returns an overlay of p: lookups fall back to p's current state, and updates stay in the overlay. The leader
// tracks proposed batches in a fork of the table of applied ones. Both tables must be used by the same task, and p must
// receive the fork's updates in the same order.
func (p *Producers) Fork() *Producers { return &Producers{parent: p, recent: map[int64]*producer{}} }

// Shrink drops a fork's entries that equal those of its parent.
func (p *Producers) Shrink() {
	//host:ordered each deletion depends only on that entry and on the parent, which does not change
	for id, own := range p.recent {
		if above := p.parent.find(id); above != nil && above.same(own) {
			delete(p.recent, id)
		}
	}
	p.shrinkAt = 2 * len(p.recent)
}

// same reports whether two states of a producer have the same epochs, open transaction, batch count and last batch.
func (e *producer) same(other *producer) bool {
	n := e.batchCount
	return e.epoch == other.epoch && e.coordinatorEpoch == other.coordinatorEpoch &&
		e.transactionStart == other.transactionStart &&
		n == other.batchCount && (n == 0 || e.window[n-1] == other.window[n-1])
}

// Expire evicts the producers without an open transaction that have been idle for expiration milliseconds at entry time
// wall. It scans the table, so it runs at most once per expiration/144 (ten minutes by default), or when the clock has
// stepped back.
func (p *Producers) Expire(wall, expiration int64) {
	if since := wall - p.lastExpiry; since >= 0 && since < expiration/144 {
		return
	}
	p.lastExpiry = wall
	p.Evict(wall - expiration)
}

// Len returns the number of known producers, without those of the parent of a fork.
func (p *Producers) Len() int {
	if p.parent != nil {
		return len(p.recent)
	}
	return p.count
}

// sorted returns the ids in p.recent in ascending order.
func (p *Producers) sorted() []int64 {
	ids := make([]int64, 0, len(p.recent))
	for id := range p.recent {
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return ids
}
