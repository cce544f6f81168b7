package catalog

import (
	"math"
	"slices"

	"millrace/internal/base/level"
)

// Recovered is the value of Partition.Moved for partitions that were never reassigned according to a catalog
// rebuilt from one of its replicas. They may have been reassigned by changes that were lost, so they must not
// be created empty in that shard. No reassignment has this number, because the first commands create the
// cluster.
const Recovered = 1

// WasRecovered reports whether the catalog was ever rebuilt from one replica, so that it may lack committed changes.
func (i *Image) WasRecovered() bool { return i.Generation > 1 }

// Doubt marks the partitions of a rebuilt catalog; see Recovered. Deleted topics stop expiring, because a lost change may have
// restored them.
func Doubt(i *Image) *Image {
	next := *i
	for id, was := range i.Deleted.All {
		d := *was
		d.Until = NoExpiry
		next.Deleted = next.Deleted.Set(id, &d)
	}
	e := edit{image: &next}
	for t := range i.StoredTopics {
		for index := range t.Partitions {
			if p := t.Partitions[index]; p.Moved == 0 && !p.Unborn {
				e.partition(PartitionID{t.ID, int32(index)}).Moved = Recovered
			}
		}
	}
	e.done()
	return &next
}

// lostMovesKey is the document that has one moveRange for each recovery.
const lostMovesKey = "recovery/moves"

// moveRange is the reassignment numbers from First to Last, both inclusive.
type moveRange struct{ First, Last uint64 }

// RecordLostMoves records, in a catalog that is being rebuilt, which reassignments it may lack: the undecided ones, and
// those after the index known. The image must already have its new index and generation.
func RecordLostMoves(i *Image, known uint64) {
	if i.Level() < level.Six {
		return
	}
	var ranges []moveRange
	i.Document(lostMovesKey, &ranges)
	lost := moveRange{known + 1, i.Index}
	for _, m := range i.Moves.All {
		if !m.Decided {
			lost.First = min(lost.First, m.Number)
		}
	}
	i.putDocument(lostMovesKey, append(ranges, lost))
}

// lostMoves returns the numbers of the reassignments that recoveries may have lost. After a recovery that has left no
// record, as in 0.4.0, those are all.
func (i *Image) lostMoves() (ranges []moveRange) {
	if !i.WasRecovered() {
		return nil
	}
	i.Document(lostMovesKey, &ranges)
	if uint64(len(ranges)) < i.Generation-1 {
		return []moveRange{{Recovered + 1, math.MaxUint64}}
	}
	return ranges
}

// MayHaveLostMove reports whether a recovery may have lost a reassignment, or its decision.
func (i *Image) MayHaveLostMove(number uint64) bool {
	return slices.ContainsFunc(i.lostMoves(), func(r moveRange) bool { return r.First <= number && number <= r.Last })
}

// BeforeRecovery reports whether a reassignment number may be from before the last recovery.
func (i *Image) BeforeRecovery(number uint64) bool {
	return slices.ContainsFunc(i.lostMoves(), func(r moveRange) bool { return number <= r.Last })
}
