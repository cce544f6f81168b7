package recovery

import (
	"cmp"
	"slices"

	"millrace/node/catalog"
)

// Survivor describes one member's replica of a shard that has lost its quorum.
type Survivor struct {
	Node    int32
	Replica uint64
	// Fence is the number of the fence that the replica has promised to obey, or 0. Lost is set if the replica has lost
	// acknowledged Raft entries.
	Fence uint64
	Lost  bool
	// DroppedTail is set if it may have lost acknowledged entries with the end of its WAL.
	DroppedTail bool
	// Term and Index identify the last entry of the replica's Raft log.
	Term, Index uint64
	// Gaps lists the shard's partitions that are incomplete on this replica.
	Gaps []Gap
}

// Gap is how many offsets a partition lacks.
type Gap struct {
	ID      catalog.PartitionID
	Offsets int64
}

// QuorumLost reports whether a shard has lost its quorum, and whether the remaining members can prove that nothing is
// missing: every acknowledged entry is in the logs of a majority, and so in one of theirs.
func QuorumLost(members, present int) (lost, provable bool) {
	majority := members/2 + 1
	return present < majority, present > members-majority
}

// bestSurvivor picks the authoritative replica of a fenced shard, and reports whether it provably has all acknowledged
// records. It is a pure function and the only place that decides this. Only replicas that have promised to obey the
// fence count; the others might still acknowledge entries.
func bestSurvivor(members int, fence uint64, survivors []Survivor) (best Survivor, clean bool) {
	promised := slices.DeleteFunc(slices.Clone(survivors), func(r Survivor) bool {
		return r.Fence != fence || r.Lost
	})
	if len(promised) == 0 {
		return Survivor{}, false
	}
	best = slices.MaxFunc(promised, func(a, b Survivor) int {
		return cmp.Or(compareLogs(a, b), cmp.Compare(len(b.Gaps), len(a.Gaps)), cmp.Compare(b.Node, a.Node))
	})
	_, provable := QuorumLost(members, len(promised)-countDroppedTails(promised))
	// No other log can have what all members lack. BestOfShard judges pairs.
	provable = provable || len(promised) == members || members == 2
	return best, provable && len(best.Gaps) == 0 // a replica with gaps must first be repaired from the others
}

// countDroppedTails counts the survivors that are no evidence that an entry was never acknowledged.
func countDroppedTails(survivors []Survivor) (n int) {
	for _, r := range survivors {
		if r.DroppedTail {
			n++
		}
	}
	return n
}

// BestOfShard is bestSurvivor for a listed shard. One replica of two proves nothing if the other may have committed alone.
func BestOfShard(listed *catalog.Shard, fence uint64, survivors []Survivor) (Survivor, bool) {
	best, clean := bestSurvivor(len(listed.Members), fence, survivors)
	// A promise with an empty replica counts, because that replica dropped only partitions that have continued elsewhere.
	otherPromised := slices.ContainsFunc(survivors, func(r Survivor) bool {
		return r.Replica != best.Replica && r.Fence == fence
	})
	doubted := best.DroppedTail && listed.Grant.Holder != best.Replica
	eligible := listed.Grant.Eligible(best.Replica) && !doubted
	return best, clean && (eligible || otherPromised)
}

// supersedesSource reports whether best has a newer log than the replica that an accepted loss has selected earlier.
func supersedesSource(fence *catalog.Fence, best Survivor, survivors []Survivor) bool {
	if fence == nil || fence.Clean {
		return false
	}
	return slices.ContainsFunc(survivors, func(r Survivor) bool {
		return r.Replica == fence.Source && compareLogs(best, r) > 0
	})
}

// SourceIsFinal reports whether a fence's authoritative replica is among the survivors, and none of them supersedes it.
func SourceIsFinal(fence *catalog.Fence, survivors []Survivor) bool {
	isSource := func(r Survivor) bool { return r.Replica == fence.Source }
	supersedes := func(r Survivor) bool { return !r.Lost && supersedesSource(fence, r, survivors) }
	return slices.ContainsFunc(survivors, isSource) && !slices.ContainsFunc(survivors, supersedes)
}

// compareLogs orders replicas by their last entries, as a Raft election does.
func compareLogs(a, b Survivor) int {
	return cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index))
}

// unresponsive returns the brokers of the members that have not described their replicas, and so may have the best one.
func unresponsive(asked []catalog.Member, survivors []Survivor) []int32 {
	return slices.DeleteFunc(catalog.NodesOf(asked), func(node int32) bool {
		return slices.ContainsFunc(survivors, func(r Survivor) bool { return r.Node == node })
	})
}

// mayReturn reports whether the cluster would still admit a member's broker with the directory that has its replica.
func mayReturn(image *catalog.Image, m catalog.Member) bool {
	return isRegistered(image, m) && !image.DeclaredLost(m.Directory)
}

// withAbsentSinceRecovery adds the brokers that have neither returned since a recovery of the metadata nor been declared
// lost. The recovery may have lost a reassignment to any of them, so a shard's members do not show who has a copy.
func withAbsentSinceRecovery(image *catalog.Image, brokers, lost []int32) []int32 {
	for _, b := range image.Brokers.All {
		absent := AbsentSinceRecovery(image, b.Node)
		declared := slices.Contains(lost, b.Node) || image.DeclaredLost(b.Directory)
		if absent && !declared && !slices.Contains(brokers, b.Node) {
			brokers = append(brokers, b.Node)
		}
	}
	return brokers
}

// mayHaveContinued reports whether the missing brokers of a shard may have continued its partitions elsewhere, by changes that a
// recovery has lost. The shard's own log then proves nothing.
func mayHaveContinued(image *catalog.Image, listed *catalog.Shard, missing []int32) bool {
	if listed.Fence != nil && listed.Fence.BeforeRecovery {
		return true
	}
	return slices.ContainsFunc(missing, func(node int32) bool { return AbsentSinceRecovery(image, node) })
}
