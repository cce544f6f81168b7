package recovery

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
)

// mayHideOrphans reports whether a shard is listed as empty and can never elect a leader again. Its replicas may have
// records that the cluster lacks, which only its removal sets aside.
func mayHideOrphans(image *catalog.Image, listed *catalog.Shard) bool {
	if listed.Partitions > 0 {
		return false
	}
	return hasLostMajority(image, listed)
}

// hasLostMajority reports whether so many disks of a shard are lost that the rest can never be a majority.
func hasLostMajority(image *catalog.Image, listed *catalog.Shard) bool {
	left := slices.DeleteFunc(slices.Clone(listed.Members), func(m catalog.Member) bool { return !mayReturn(image, m) })
	return !listed.IsMajority(left)
}

// onlyReceives reports whether all partitions of a shard are still being copied into it, so that it has none to rescue.
func onlyReceives(image *catalog.Image, listed *catalog.Shard) bool {
	incoming := int32(0)
	for _, m := range image.Moves.All {
		if m.To == listed.ID && !m.Decided {
			incoming++
		}
	}
	return incoming == listed.Partitions
}

// lacksGrantHolder reports whether the partitions of a shard of two wait for the replica that has continued alone. An
// unknown holder does not count: after a recovery, a partition that seems new may have records.
func lacksGrantHolder(image *catalog.Image, listed *catalog.Shard) bool {
	if listed.Partitions == 0 || listed.Grant.Holder == catalog.UnknownHolder {
		return false
	}
	return image.AwaitsHolder(listed)
}

// LossReason returns the reason that is recorded with a fence: the shard's brokers, the missing ones, and who requested
// it.
func LossReason(image *catalog.Image, listed *catalog.Shard, who string) string {
	reason := fmt.Sprintf("of brokers %s it has lost %s",
		catalog.ListNodes(catalog.NodesOf(listed.Members)), catalog.ListNodes(missingNodes(image, listed)))
	if who != "" {
		reason += "; " + who
	}
	return reason
}

// EvacuationMoves returns up to limit reassignments, to their remaining brokers, of the partitions that may leave a
// fenced shard. It skips partitions with an undecided move, unless that can follow later, or its destination has lost
// its quorum too.
func EvacuationMoves(
	image *catalog.Image, listed *catalog.Shard, allowed func(*catalog.Topic) bool, limit int,
) []catalog.Reassignment {
	present := catalog.NodesOf(image.Present(listed))
	var all []catalog.Reassignment
	for t := range image.StoredTopics {
		for p := range t.Partitions {
			part := t.Partitions[p]
			id := catalog.PartitionID{Topic: t.ID, Index: int32(p)}
			if part.Shard != listed.ID {
				continue
			}
			// A partition that is not created yet has no records to lose, so it may leave whatever the fence allows.
			if !part.Unborn && !listed.Fence.Lets(id, allowed(t)) {
				continue
			}
			if m, moves := image.Moves.Get(id); moves && !m.Decided && !catalog.Deferrable(image, m) {
				if to, ok := image.Shard(m.To); ok && to.IsMajority(image.Present(to)) {
					continue
				}
			}
			stay := slices.DeleteFunc(slices.Clone(part.Replicas), func(n int32) bool { return !slices.Contains(present, n) })
			if part.Unborn && len(stay) > 0 {
				// The catalog restores the replication factor only of a partition that exists.
				stay = withSubstitutes(image, stay, len(part.Replicas))
			}
			if len(stay) > 0 {
				all = append(all, catalog.Reassignment{ID: id, Replicas: stay})
			}
			if len(all) == limit {
				return all
			}
		}
	}
	return all
}

// withSubstitutes adds running brokers to replicas until there are count of them, or no broker is left. It prefers
// those that are not draining, and then other machines and racks.
func withSubstitutes(image *catalog.Image, replicas []int32, count int) []int32 {
	const sameRack, sameMachine, draining = 1, 2, 4
	penalty := func(b *catalog.Broker) (bits int) {
		if catalog.Draining(image, b.Node) {
			bits = draining
		}
		for _, node := range replicas {
			other, _ := image.Broker(node)
			if b.Rack == other.Rack {
				bits |= sameRack
			}
			if b.Machine != "" && b.Machine == other.Machine {
				bits |= sameMachine
			}
		}
		return bits
	}
	for len(replicas) < count {
		var best *catalog.Broker
		for _, b := range image.Brokers.All {
			if b.Fenced || slices.Contains(replicas, b.Node) {
				continue
			}
			if best == nil || penalty(b) < penalty(best) {
				best = b
			}
		}
		if best == nil {
			break
		}
		replicas = append(replicas, best.Node)
	}
	return replicas
}

// missingNodes returns the nodes of the shard's members that the catalog does not consider present.
func missingNodes(image *catalog.Image, listed *catalog.Shard) []int32 {
	present := catalog.NodesOf(image.Present(listed))
	return slices.DeleteFunc(catalog.NodesOf(listed.Members), func(n int32) bool { return slices.Contains(present, n) })
}

// DescribeBrokers formats node ids as "broker 1" or "brokers 1, 2".
func DescribeBrokers(nodes []int32) string {
	if len(nodes) == 1 {
		return fmt.Sprintf("broker %d", nodes[0])
	}
	return "brokers " + catalog.ListNodes(nodes)
}
