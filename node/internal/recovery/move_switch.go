package recovery

import (
	"slices"

	"millrace/node/catalog"
)

// Switch is the state of the replicas between which a partition is about to switch.
type Switch struct {
	// InSync is the ISR of the source shard.
	InSync []int32
	// Ready are the brokers of the destination shard that are in sync and have all records.
	Ready []int32
	// MinInSync is the topic's min.insync.replicas.
	MinInSync int
}

// isOptional reports whether a partition can stay in its source shard for as long as its move takes. A move whose
// decision a recovery may have lost is not.
func isOptional(image *catalog.Image, m *catalog.Move) bool {
	known := !image.WasRecovered() || KnownMove(image, m.Number)
	return known && catalog.Deferrable(image, m) && image.Fence(m.From) == nil
}

// NeedsNewDestination reports whether a move must start again, because a replica that it would wait for is on a disk
// that was replaced.
func NeedsNewDestination(image *catalog.Image, m *catalog.Move) bool {
	return isOptional(image, m) && image.Fence(m.To) == nil && !catalog.Current(image, m.To)
}

// AwaitedReplicas returns the brokers of the destination without which a move must not seal its partition, even if a
// majority is ready. It goes on without them only if the source lacks replicas too, and never if that stops writes.
func AwaitedReplicas(image *catalog.Image, m *catalog.Move, s Switch) (missing []int32) {
	from, fromListed := image.Shard(m.From)
	to, toListed := image.Shard(m.To)
	_, p, exists := image.Partition(m.ID)
	if !fromListed || !toListed || !exists || !isOptional(image, m) {
		return nil
	}
	missingInSourceToo, refills := true, false
	for _, member := range to.Members {
		if slices.Contains(s.Ready, member.Node) {
			continue
		}
		missing = append(missing, member.Node)
		_, kept := from.Member(member.Node, member.Directory)
		missingInSourceToo = missingInSourceToo && kept && !slices.Contains(s.InSync, member.Node)
		refills = refills || (!kept && slices.Contains(m.Was, member.Node))
	}
	takesWrites := func(inSync int, shard *catalog.Shard) bool {
		return inSync >= min(s.MinInSync, max(len(shard.Members), int(p.Wants)))
	}
	before, after := len(s.InSync), len(s.Ready)
	restoresReplicas := before < len(from.Members) && after > before
	// A lost disk is not rebuilt while its partition moves, and the missing broker may itself wait for that rebuild.
	lost := func(member catalog.Member) bool { return image.DeclaredLost(member.Directory) }
	delaysRebuild := !refills && slices.ContainsFunc(from.Members, lost)
	switch {
	case (restoresReplicas || delaysRebuild) && (takesWrites(after, to) || !takesWrites(before, from)):
		return nil
	case missingInSourceToo && after >= before && takesWrites(after, to):
		return nil
	}
	slices.Sort(missing)
	return missing
}
