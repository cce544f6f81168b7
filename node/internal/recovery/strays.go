package recovery

import (
	"slices"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/shard"
)

// MayBeElsewhere reports whether a recovery may have lost a reassignment of a partition, so that its records may be in
// another shard than its owner.
func MayBeElsewhere(image *catalog.Image, p *catalog.Partition) bool {
	return image.WasRecovered() && p.Moved != 0
}

// ArrivedByLostMove reports whether, after a catalog recovery, shard own has a partition that it does not own, with a
// higher move number than the partition's last decided move.
func ArrivedByLostMove(image *catalog.Image, id catalog.PartitionID, own uint64, place *shard.Place) bool {
	_, p, exists := image.Partition(id)
	return exists && image.WasRecovered() && p.Shard != own && place.Number > p.Moved
}

// IsStray reports whether a partition entered shard own by a lost move and was opened there, so that it may have
// acknowledged records.
func IsStray(image *catalog.Image, id catalog.PartitionID, own uint64, place *shard.Place) bool {
	return !place.Comes() && ArrivedByLostMove(image, id, own, place)
}

// KnownMove reports whether the catalog has a record of a move number, so that the move was not lost in a recovery.
func KnownMove(image *catalog.Image, number uint64) bool {
	_, ok := image.Reasons.Get(ordered.Int(number))
	return ok
}

// SealedForLostMove reports whether a partition was sealed for a move that the recovered catalog does not know. The
// destination may or may not have opened it.
func SealedForLostMove(image *catalog.Image, p *catalog.Partition, place shard.Passage) bool {
	return image.WasRecovered() && place.Stage == shard.Sealed && place.Number > p.Moved && !KnownMove(image, place.Number)
}

// mayHaveLostDecision reports whether a recovered catalog shows an undecided move into a shard. The decision may have
// been lost, and the shard may have accepted writes since. Fencing it would cancel the move, so only an operator may do
// that.
func mayHaveLostDecision(image *catalog.Image, listed *catalog.Shard) bool {
	if image.WasRecovered() {
		for _, m := range image.Moves.All {
			if m.To == listed.ID && !m.Decided {
				return true
			}
		}
	}
	return false
}

// MayHaveLostEvacuation reports whether the partitions of a fenced shard may have continued elsewhere by changes that a recovery
// has lost, and nobody has accepted the loss of those records.
func MayHaveLostEvacuation(image *catalog.Image, listed *catalog.Shard) bool {
	if listed.Fence.Allows != catalog.LoseNothing {
		return false
	}
	// A member that has returned has repeated its fence. One that was declared lost may never have done so.
	memberLost := slices.ContainsFunc(listed.Members, func(m catalog.Member) bool { return image.DeclaredLost(m.Directory) })
	return listed.Fence.BeforeRecovery || memberLost
}
