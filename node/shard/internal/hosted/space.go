package hosted

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
)

// Space lists the kinds of writes that the free disk space allows.
type Space struct {
	// Produce is set if batches of non-internal topics may be appended.
	Produce bool
	// Coordinate is set if batches of internal topics may be appended, and queues may hand out records: some space is
	// kept for them.
	Coordinate bool
	// Grow allows catalog commands that use space, such as creating topics. Without it, Machine.Frees decides.
	Grow bool
	// WALFull is set if a volume that only the WAL uses lacks space.
	WALFull bool
	// InodesFull is set if a volume lacks inodes. The bytes may suffice.
	InodesFull bool
}

// refusal is the result of a write that the space does not allow.
func (s Space) refusal() Result {
	message := "the disk is nearly full: free disk space, or delete records or topics"
	switch {
	case s.WALFull:
		message = "the WAL volume is nearly full: remove other files from it, or enlarge it"
	case s.InodesFull:
		message = "a volume is nearly out of inodes: `millrace cluster health` names it, and how to free some"
	}
	return Result{Error: wire.ErrKafkaStorageError, Message: message}
}

// refuseRoll deducts a new segment of a non-internal topic from Options.Rolls. If none is left, or Options.State is
// exhausted, it fails the request that would start the segment, and returns true.
func (a *Admitter) refuseRoll(q *Request) bool {
	// Uploads are not limited themselves: each takes the place of segments, and frees the disk.
	if a.refuseState(q, SegmentState, ExtentState) {
		return true
	}
	if a.o.Rolls == nil || a.partitions.settings[q.partition].Internal || a.o.Rolls.Add(-1) >= 0 {
		return false
	}
	a.noteRejection(q)
	q.answer(Result{
		Error:   wire.ErrKafkaStorageError,
		Message: "segments are rolled too fast for the free inodes: retry, or raise segment.bytes and segment.ms",
	})
	return true
}

// Allowance is the number of bytes that may be appended before the next check of free space. A disk can fill up between
// two periodic checks.
type Allowance struct {
	left *host.Counter
	// asked is nonzero while an early check of free space is requested. waiter wakes the task that checks.
	asked  *host.Counter
	waiter host.Waiter
}

// NewAllowance returns an Allowance that is unlimited until the first Set.
func NewAllowance(tasks host.Tasks) *Allowance {
	r := &Allowance{left: host.NewCounter(tasks), asked: host.NewCounter(tasks), waiter: tasks.NewWaiter()}
	r.left.Add(1 << 62) // effectively unlimited
	return r
}

// Take deducts bytes from the allowance. If too few are left, it requests a check of free space and returns false. A
// nil Allowance is unlimited.
func (r *Allowance) Take(bytes int) bool {
	if r == nil {
		return true
	}
	if r.left.Add(-int64(bytes)) >= 0 {
		return true
	}
	r.left.Add(int64(bytes))
	if r.asked.Load() == 0 {
		r.asked.Add(1)
		r.waiter.Wake()
	}
	return false
}

// Left is how many bytes may still be appended.
func (r *Allowance) Left() int64 { return r.left.Load() }

// Waiter returns the waiter that is woken when the allowance runs out, to trigger a check of free space.
func (r *Allowance) Waiter() host.Waiter { return r.waiter }

// Set resets the allowance to bytes. left is the value of Left when free space was measured, so that bytes taken since
// then stay deducted.
func (r *Allowance) Set(bytes, left int64) {
	r.left.Add(bytes - left)
	r.asked.Add(-r.asked.Load())
}

// HasClientBatches reports whether the data of an entry has produced or imported batches of a non-internal topic.
func (s *Partitions) HasClientBatches(data []byte) bool {
	for rec := range entry.Data(data).Records {
		hasBatches := rec.HasPayload() && rec.Kind != entry.KindCopy
		if hasBatches && !s.settings[rec.Partition].Internal {
			return true
		}
	}
	return false
}

// frees records that the entry at index deletes data. Files are removed only after a checkpoint, so it requests one if
// the disk is nearly full.
func (s *Partitions) frees(index uint64) {
	s.freed = index
	if s.o.Space != nil && !s.o.Space.Load().Produce && s.o.Checkpoint != nil {
		s.o.Checkpoint()
	}
}

// Freed returns the index of the last entry that may have freed disk space.
func (s *Partitions) Freed() uint64 { return s.freed }
