package queue

import (
	"fmt"
	"sort"
)

// Limits of the state. The leader enforces them by handing out no new records; Apply never refuses.
const (
	// MaxRanges is the number of ranges at which a queue is Full.
	MaxRanges = 10_000
	// MaxPartitionBytes and MaxShardBytes limit the Size of all queues of a partition, and of a shard.
	MaxPartitionBytes = 1 << 20
	MaxShardBytes     = 16 << 20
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
	// Owner is the member that holds the lock; empty unless the range is Locked.
	Owner string
}

// Queue is the state of one share group in one partition. It is immutable once published.
type Queue struct {
	Group string
	Epoch Epoch
	// Below Start all is finished; from Next on nothing was handed out.
	Start, Next int64
	// Ranges cover [Start, Next) without gaps.
	Ranges []Range
}

// Full reports that the queue has too many ranges: no records from Next on may be handed out.
func (q *Queue) Full() bool { return len(q.Ranges) >= MaxRanges }

// Lag is the number of unfinished offsets below end.
func (q *Queue) Lag(end int64) int64 {
	lag := max(end-q.Next, 0)
	for i := range q.Ranges {
		if r := &q.Ranges[i]; !r.State.Finished() {
			lag += max(min(r.End, end)-r.First, 0)
		}
	}
	return lag
}

// From returns the ranges from the one that contains offset on: all for an offset below Start, none from Next on.
func (q *Queue) From(offset int64) []Range {
	return q.Ranges[sort.Search(len(q.Ranges), func(i int) bool { return q.Ranges[i].End > offset }):]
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
)

func (q *Queue) usage() usage {
	if q == nil {
		return usage{}
	}
	u := usage{bytes: queueBytes + len(q.Group) + rangeBytes*len(q.Ranges)}
	for i := range q.Ranges {
		r := &q.Ranges[i]
		if u.bytes += len(r.Owner); r.State == Archiving {
			u.archiving += r.End - r.First
		}
	}
	return u
}
