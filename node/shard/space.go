package shard

import "millrace/node/host"

const diskFull = "the disk is nearly full: free disk space, or delete records or topics"

// Space lists the kinds of writes that the free disk space allows.
type Space struct {
	// Produce says that batches may be appended.
	Produce bool
	// Coordinate says that batches of internal topics may be appended, and queues may hand out records: some space is kept for them.
	Coordinate bool
	// Grow says that commands may take space: topics, configs. Without it only deletions are admitted.
	Grow bool
}

// Allowance is the number of bytes that may be appended before the next check of free space. A disk can fill up between two
// periodic checks.
type Allowance struct {
	left *host.Counter
	// asked is not zero once a look was asked for; waiter is who looks.
	asked  *host.Counter
	waiter host.Waiter
}

// NewAllowance returns one without a bound until Set.
func NewAllowance(tasks host.Tasks) *Allowance {
	r := &Allowance{left: host.NewCounter(tasks), asked: host.NewCounter(tasks), waiter: tasks.NewWaiter()}
	r.left.Add(1 << 62) // until the first look
	return r
}

// Take takes the bytes of a batch, if there are so many left. A nil Allowance has no bound.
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

// Waiter is woken when the free space is to be looked at.
func (r *Allowance) Waiter() host.Waiter { return r.waiter }

// Set says how much there was when so many bytes were left: what was taken since stays taken.
func (r *Allowance) Set(bytes, left int64) {
	r.left.Add(bytes - left)
	r.asked.Add(-r.asked.Load())
}

// fullDisk says that the disk of another node is nearly full, or has space again.
type fullDisk struct {
	node int32
	full bool
}

func (e fullDisk) handle(r *replica) {
	if m := r.others.on(e.node); m != nil {
		m.full = e.full
	}
}

// SetFull says that the disk of a node is nearly full, so that it takes no produces, or has space again.
func (s *Shard) SetFull(node int32, full bool) { s.inbox.Post(fullDisk{node, full}) }
