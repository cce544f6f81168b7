package queue

import (
	"fmt"
	"slices"
)

// Sizes of the state. The leader limits it by handing out no new records; Apply never refuses.
const (
	// MaxRanges is the number of ranges at which a queue is Full. A queue with more keeps them in pages.
	MaxRanges = 10_000
	// MaxPartitionBytes limits the encoded actions of one record.
	MaxPartitionBytes = 1 << 20
)

// State is the delivery state of a record.
type State uint8

// The states. Their numbers are stored.
const (
	Available State = iota
	Locked
	Acknowledged
	// Archiving records wait for their dead letter to be written.
	Archiving
	Archived
)

// Finished reports whether a record in this state needs nothing more.
func (s State) Finished() bool { return s == Acknowledged || s == Archived }

func (s State) String() string {
	if s > Archived {
		return fmt.Sprintf("state %d", uint8(s))
	}
	return [...]string{"available", "locked", "acknowledged", "archiving", "archived"}[s]
}

// Cause says why a record became available again, or was given up.
type Cause uint8

// The causes. Their numbers are stored.
const (
	NoCause Cause = iota
	Released
	Expired
	Rejected
	Exhausted
	// Gap is an offset without a record: compacted, a transaction marker, or below the log start.
	Gap
	Aborted
)

func (c Cause) String() string {
	if c > Aborted {
		return fmt.Sprintf("cause %d", uint8(c))
	}
	return [...]string{"none", "released", "expired", "rejected", "exhausted", "gap", "aborted"}[c]
}

// Range is the offsets from First up to, but not including, End.
type Range struct {
	First, End int64
	State      State
	// Cause is NoCause if the range is Locked or Acknowledged.
	Cause Cause
	// Count is the delivery count; 0 once the range is finished.
	Count int16
	// Millis and Until are the timer of a Locked or Available range: the length of the lock or delay that a worker has
	// chosen, and its end in milliseconds since 1970. Until is 0 without one. They are no struct, which would be padded.
	Millis uint32
	Until  int64
	// Owner is the member that holds the lock; empty unless the range is Locked.
	Owner string
}

// Queue is the state of one share group in one partition. It is immutable once published.
type Queue struct {
	Group string
	Epoch Epoch
	// Below Start all is finished; from Next on nothing was handed out.
	Start, Next int64
	// Ranges cover [Start, Next) without gaps. Of more than MaxRanges they are only the last: Scan yields all.
	Ranges []Range

	// pages precede Ranges, and paged is their sum. Replicas may divide the same ranges into different pages.
	pages []*page
	paged tally
}

// Len is the number of ranges.
func (q *Queue) Len() int { return int(q.paged.ranges) + len(q.Ranges) }

// Full reports that the queue has MaxRanges ranges or more.
func (q *Queue) Full() bool { return q.Len() >= MaxRanges }

func (q *Queue) tally() tally {
	t := tallyOf(q.Ranges)
	t.add(q.paged, 1)
	return t
}

// Locked is the number of locked offsets.
func (q *Queue) Locked() int64 { return q.tally().locked }

// Archiving is the number of offsets that wait for their dead letter.
func (q *Queue) Archiving() int64 { return q.tally().archiving }

// Lag is the number of unfinished offsets below end.
func (q *Queue) Lag(end int64) int64 {
	lag := max(end-q.Next, 0) + q.tally().unfinished
	for r := range q.Scan(end) {
		if !r.State.Finished() {
			lag -= r.End - max(r.First, end)
		}
	}
	return lag
}

// From returns what Scan yields. It copies the ranges of a queue that has more than MaxRanges.
func (q *Queue) From(offset int64) []Range {
	if len(q.pages) == 0 {
		return rangesFrom(q.Ranges, offset)
	}
	return slices.Collect(q.Scan(offset))
}

// String describes the state, however it is divided into pages.
func (q *Queue) String() string {
	return fmt.Sprintf("{Group:%s Epoch:%+v Start:%d Next:%d Ranges:%+v}", q.Group, q.Epoch, q.Start, q.Next, q.From(0))
}

// usage is what a Set sums up of its queues.
type usage struct {
	bytes     int
	archiving int64
}

// Estimates of encoded sizes, without strings.
const (
	queueBytes = 64
	rangeBytes = 12
	timerBytes = 10
)

func (q *Queue) usage() usage {
	if q == nil {
		return usage{}
	}
	t := q.tally()
	return usage{bytes: queueBytes + len(q.Group) + int(t.bytes), archiving: t.archiving}
}
