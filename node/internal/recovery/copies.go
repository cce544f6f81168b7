package recovery

import (
	"cmp"
	"slices"

	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/partition/history"
)

// Disposal is what the metadata allows for a replica that its shard has dropped. Decision 66 gives the reasons.
type Disposal uint8

const (
	// DeleteNow means that the topic was purged, or that a successor of the replica has taken over all its records.
	DeleteNow Disposal = iota
	// DeleteIfServed means that there is such a successor, but that it may not have survived.
	DeleteIfServed
	// DeleteIfCovered means that the partition may have continued without some of the replica's records.
	DeleteIfCovered
	// AwaitMetadata means that the image does not show the change that has dropped the replica.
	AwaitMetadata
	// KeepUnlisted means that the metadata has forgotten the partition.
	KeepUnlisted
)

// Dispose decides about every replica that a shard drops, for whatever reason, and about every copy that is set aside.
// The image may be stale.
func Dispose(image *catalog.Image, c *aside.Copy) Disposal {
	id, from := catalogID(c.Log.ID), c.Origin
	if image.ClusterID == "" {
		return AwaitMetadata
	}
	if _, stored := image.StoredTopic(id.Topic); !stored {
		// Absence proves a purge only in metadata that has never gone back.
		neverRecovered := max(image.Generation, c.Generation) <= 1
		if neverRecovered || image.PurgedSinceRecovery(id.Topic) {
			return DeleteNow
		}
		return KeepUnlisted
	}
	_, p, exists := image.Partition(id)
	if !exists {
		return KeepUnlisted
	}
	// The source of the last reassignment has nothing beyond its seal, and the destination has received all of that.
	lastSource := from.Sealed && from.Move == p.Moved && !image.MayHaveLostMove(from.Move)
	mayDiffer := from.Home < image.LastLoss(id) || image.MayHaveLostMove(from.Home)
	stillOwner := p.Shard == from.Shard && p.Moved <= max(from.Home, catalog.Recovered)
	createdTwice := image.WasRecovered() && p.Moved <= catalog.Recovered && from.Home == 0 && !stillOwner
	switch {
	case c.Orphaned, createdTwice, c.Generation > max(image.Generation, 1):
		return DeleteIfCovered
	case stillOwner, from.Move > image.Index && !from.Incoming:
		return AwaitMetadata
	case mayDiffer && !lastSource:
		return DeleteIfCovered
	case image.BeforeRecovery(p.Moved), !HasQuorum(image, p.Shard):
		return DeleteIfServed
	}
	return DeleteNow
}

// HasQuorum reports whether a shard is not fenced, and enough of its brokers are up.
func HasQuorum(image *catalog.Image, id uint64) bool {
	listed, ok := image.Shard(id)
	return ok && listed.Fence == nil && listed.Suffice(image.Present(listed))
}

// hasLostShard reports whether all disks of a shard with partitions are declared lost. The catalog records no loss for
// those partitions, because they cannot resume.
func hasLostShard(image *catalog.Image) bool {
	if image.Gone.Len() == 0 {
		return false
	}
	survives := func(m catalog.Member) bool { return !image.DeclaredLost(m.Directory) }
	for _, listed := range image.Shards.All {
		if listed.Partitions > 0 && !slices.ContainsFunc(listed.Members, survives) {
			return true
		}
	}
	return false
}

// IsForeignCopy reports whether an operator has brought a copy from another cluster.
func IsForeignCopy(image *catalog.Image, c *aside.Copy) bool {
	return c.Cluster != "" && c.Cluster != image.ClusterID
}

// LossesOf identifies the losses that a copy's partition has had so far.
func LossesOf(image *catalog.Image, c *aside.Copy) aside.Losses {
	id := catalogID(c.Log.ID)
	return aside.Losses{Generation: image.Generation, Move: image.LastLoss(id), Gaps: len(image.Gaps(id))}
}

// WithoutStaleComparison returns c, or a description in which all offsets are missing if a further loss has voided c's.
func WithoutStaleComparison(image *catalog.Image, c *aside.Copy) *aside.Copy {
	if !c.Compared || !mayHaveLostMore(image, c) {
		return c
	}
	return WithoutComparison(c)
}

// WithoutComparison returns a description of c in which all stored offsets are missing.
func WithoutComparison(c *aside.Copy) *aside.Copy {
	voided := *c
	voided.Missing, voided.Compared = StoredRanges(c), false
	return &voided
}

// mayHaveLostMore reports whether a partition may lack records that it had when a copy was compared with it. That
// includes a partition that stays offline after the loss of a disk.
func mayHaveLostMore(image *catalog.Image, c *aside.Copy) bool {
	if IsForeignCopy(image, c) {
		return false
	}
	if c.Losses != LossesOf(image, c) {
		return true
	}
	_, p, exists := image.Partition(catalogID(c.Log.ID))
	if !exists || HasQuorum(image, p.Shard) {
		return false
	}
	listed, ok := image.Shard(p.Shard)
	return ok && slices.ContainsFunc(listed.Members, func(m catalog.Member) bool {
		return image.DeclaredLost(m.Directory)
	})
}

// StoredRanges returns the offsets of a copy that are in its files or its remote extents.
func StoredRanges(c *aside.Copy) []partition.OffsetRange {
	stored := []partition.OffsetRange{{Start: c.Log.LogStart, End: c.Log.Remote.End()}}
	for _, s := range c.Files() {
		stored = append(stored, partition.OffsetRange{Start: s.Base, End: s.End})
	}
	return intersect(stored, []partition.OffsetRange{{Start: c.Log.LogStart, End: c.Log.End}})
}

// MissingFrom returns the stored offsets of a copy that the live partition is not proven to have, or to have had before
// retention or compaction removed them.
func MissingFrom(image *catalog.Image, c *aside.Copy, live *partition.Manifest) []partition.OffsetRange {
	compared := history.Compare(history.Of(c.Log.Spans, c.Log.End), live.History())
	common := compared.Common
	// Records from before level 8 have no history. Their leader epochs identify them, unless a recovery may have
	// assigned the same epochs to another reassignment or to a partition that was created again.
	uniqueEpochs := !image.MayHaveLostMove(c.Origin.Home) && !c.Orphaned
	if compared.Relation == history.Unknown && uniqueEpochs {
		common = max(common, commonByEpochs(&c.Log, live))
	}
	lacking := []partition.OffsetRange{{Start: common, End: c.Log.End}}
	for _, gap := range image.Gaps(catalogID(c.Log.ID)) {
		lacking = append(lacking, partition.OffsetRange(gap))
	}
	return intersect(StoredRanges(c), lacking)
}

// commonByEpochs returns the offset below which the leader epochs of two logs show that they are equal.
func commonByEpochs(own *partition.Checkpoint, live *partition.Manifest) (common int64) {
	endOf := func(epochs []partition.EpochStart, i int, end int64) int64 {
		if i+1 < len(epochs) {
			return epochs[i+1].Start
		}
		return end
	}
	for i, e := range own.Epochs {
		j := slices.IndexFunc(live.Epochs, func(l partition.EpochStart) bool { return l.Epoch == e.Epoch })
		if j >= 0 {
			common = max(common, min(endOf(own.Epochs, i, own.End), endOf(live.Epochs, j, live.End)))
		}
	}
	return common
}

// intersect returns the offsets that are in both lists, as sorted ranges that neither overlap nor touch.
func intersect(a, b []partition.OffsetRange) (merged []partition.OffsetRange) {
	var both []partition.OffsetRange
	for _, x := range a {
		for _, y := range b {
			if r := (partition.OffsetRange{Start: max(x.Start, y.Start), End: min(x.End, y.End)}); r.Start < r.End {
				both = append(both, r)
			}
		}
	}
	slices.SortFunc(both, func(x, y partition.OffsetRange) int { return cmp.Compare(x.Start, y.Start) })
	for _, r := range both {
		if last := len(merged) - 1; last >= 0 && r.Start <= merged[last].End {
			merged[last].End = max(merged[last].End, r.End)
		} else {
			merged = append(merged, r)
		}
	}
	return merged
}

// HasOccurred reports whether a cluster has had a recovery or an accepted loss, so that brokers may have orphaned
// copies of partitions.
func HasOccurred(image *catalog.Image) bool {
	return MayHaveOrphans(image) || image.HasDocument(catalog.RemoteLoss)
}

// MayHaveOrphans reports whether the catalog was recovered, or a partition has lost records or all its replicas.
func MayHaveOrphans(image *catalog.Image) bool {
	return image.WasRecovered() || image.HasLosses() || hasLostShard(image)
}

// CopyHolders returns the brokers that can have such copies: all whose data directories are not declared lost.
func CopyHolders(image *catalog.Image) (ids []int32) {
	for _, b := range image.Brokers.All {
		if !image.DeclaredLost(b.Directory) {
			ids = append(ids, b.Node)
		}
	}
	return ids
}

// IsInUse reports whether a replica in a shard serves its partition, or is the destination of its reassignment.
func IsInUse(image *catalog.Image, own uint64, id partition.ID, place *shard.Place) bool {
	if m, moving := image.Moves.Get(catalogID(id)); moving && m.Number == place.Home {
		return true
	}
	_, p, exists := image.Partition(catalogID(id))
	if !exists || p.Shard != own {
		return false
	}
	// A stray that is reclaimed into its own shard keeps its home.
	return p.Moved <= max(place.Home, catalog.Recovered) || image.MayHaveLostMove(place.Home)
}

func catalogID(id partition.ID) catalog.PartitionID {
	return catalog.PartitionID{Topic: id.Topic, Index: id.Index}
}
