package repair

import (
	"cmp"
	"math"
	"math/bits"

	"millrace/node/catalog"
	"millrace/node/shard"
)

// Urgency is the number of copies that a partition lacks, or urgencyBlocking.
type Urgency int

// urgencyBlocking is for sealed partitions, which take no writes, and for those that coordinators need.
const urgencyBlocking = math.MaxInt32

// UrgencyOf returns the urgency of a partition by the ISR of the shard that owns it.
func (f *Filler) UrgencyOf(image *catalog.Image, id catalog.PartitionID) Urgency {
	t, p, ok := image.Partition(id)
	if !ok {
		return 0
	}
	owner, listed := image.Shard(p.Shard)
	if !listed || owner.Fence != nil || catalog.IsInternal(t.Name) {
		return urgencyBlocking
	}
	leader, _ := f.o.Node.Leader(p.Shard)
	return Urgency(max(len(owner.Members), int(p.Wants)) - len(leader.InSync))
}

// fillRank orders repairs. Only the most urgent ones copy, and their order decides who gets a task.
type fillRank struct {
	urgency Urgency
	order   int
}

// Within an urgency, repairs of the local replica come first, the small ones before the large. Each returns a whole
// shard to the ISR. The new records of moves are next, because they grow while they wait.
const (
	orderNewRecords = 64 + iota
	orderOldRecords
)

// compare returns a negative number if r goes first.
func (r fillRank) compare(other fillRank) int {
	return cmp.Or(cmp.Compare(other.urgency, r.urgency), cmp.Compare(r.order, other.order))
}

// rankOf returns the rank of a job. It may be running.
func (f *Filler) rankOf(j *fillJob) fillRank {
	r := fillRank{f.UrgencyOf(f.o.Node.Catalog(), catalogID(j.id)), orderOldRecords}
	place, held := j.shard.Held(j.id)
	progress := j.progress.Load()
	switch {
	case !held || place.Log.Whole(): // its attempt only deletes the unfinished file
		return fillRank{urgency: urgencyBlocking}
	case place.Stage == shard.Arrived:
		return fillRank{urgency: urgencyBlocking}
	case place.Stage != shard.Incoming:
		const bitsPerClass = 4 // repairs of a similar size do not suspend each other
		return fillRank{max(r.urgency, 1), 1 + bits.Len64(uint64(progress.missing))/bitsPerClass}
	case progress.newRecords:
		r.order = orderNewRecords
	}
	return r
}
