package recovery

import (
	"millrace/node/catalog"
	"millrace/node/shard"
)

// A leftover is a replica that its partition no longer uses. A shard's leader drops those, and so does the shard's
// removal. In a shard that stays listed without ever having a leader, each broker must do it alone (decision 90).

// IsLeftover reports whether shard own has a replica that neither its partition nor a reassignment needs. The caller
// must rule out that it is a stray.
func IsLeftover(image *catalog.Image, own uint64, id catalog.PartitionID, place *shard.Place) bool {
	if _, p, exists := image.Partition(id); exists && p.Shard == own {
		return false
	}
	if place.Number > image.Index {
		return false // the image predates the replica's reassignment
	}
	m, moving := image.Moves.Get(id)
	if !moving {
		return true
	}
	// A reclaim does not name the shard from which it copies.
	return m.From != own && m.Number != place.Home && !m.Reclaims
}

// IsDeadDestination reports whether a shard is listed only for reassignments that it can never complete, because the
// disks of too many members are lost.
func IsDeadDestination(image *catalog.Image, listed *catalog.Shard) bool {
	if listed.Fence != nil || listed.Partitions == 0 {
		return false
	}
	return hasLostMajority(image, listed) && onlyReceives(image, listed)
}

// NothingToRescue reports whether no reassignment will read the files of a fenced shard, because its authoritative
// replica lacks all the partitions that are left. lacking are those that this replica has reported.
func NothingToRescue(image *catalog.Image, listed *catalog.Shard, lacking []catalog.Numbered) bool {
	return len(StillListedIn(image, listed.ID, lacking)) == int(listed.Partitions)
}

// StillListedIn returns those of the partitions that a shard owns, unless they have moved since their report.
func StillListedIn(image *catalog.Image, shard uint64, reported []catalog.Numbered) map[catalog.PartitionID]bool {
	listed := map[catalog.PartitionID]bool{}
	for _, n := range reported {
		if _, p, exists := image.Partition(n.ID); exists && p.Shard == shard && p.Moved == n.Number {
			listed[n.ID] = true
		}
	}
	return listed
}
