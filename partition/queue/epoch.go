package queue

import "cmp"

// Epoch orders a group coordinator's decisions about a queue. It is the position of the coordinator's record in
// __consumer_offsets. The offset alone would not do, because a forced recovery of that partition can reuse offsets.
type Epoch struct {
	LeaderEpoch int32
	Offset      int64
}

// Compare returns -1 if e is older than other, 0 if they are equal, and 1 if e is newer.
func (e Epoch) Compare(other Epoch) int {
	return cmp.Or(cmp.Compare(e.LeaderEpoch, other.LeaderEpoch), cmp.Compare(e.Offset, other.Offset))
}
