package store

import (
	"time"

	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
)

// discardAfter is the pause between two attempts from which on nobody is expected to have what a partition lacks, when its loss is
// accepted. It is reached after a dozen seconds.
const discardAfter = 6 * time.Second

// lossAccepted reports whether a partition may continue without records that no replica has: its shard is fenced, the
// authoritative replica is local, and the loss was accepted.
func (s *Set) lossAccepted(of *shard.Shard, id partition.ID) bool {
	image := s.Catalog()
	made, ok := image.Shard(of.ID())
	if !ok || made.Fence == nil || made.Fence.Source != s.ownReplica(made) {
		return false
	}
	t, p, ok := image.Partition(catalogID(id))
	return ok && p.Shard == made.ID && !made.Fence.Clean && made.Fence.Lets(catalogID(id), s.o.Settings(image, t).LossAllowed)
}

// afterLoss is what it means that a coordinator has lost records.
const afterLoss = "consumer groups may revert to older committed offsets and reprocess records, and open transactions may need `millrace transaction abort`"

// coordinated is the topic of a partition that only a coordinator writes, "" of another one.
func (f *filler) coordinated(j *fillJob) string {
	if t, _, ok := f.set.Catalog().Partition(catalogID(j.id)); ok && catalog.IsInternal(t.Name) {
		return t.Name
	}
	return ""
}

// passes says that a coordinator goes on without what its partition lacks: the only replica is here, what is sound in it was found,
// and the operator wants it so.
func (f *filler) passes(j *fillJob) bool {
	return f.set.o.PastDamage && !j.unsearched && f.coordinated(j) != "" && f.lives(j) && len(j.shard.Members()) == 1 && len(f.sources(j)) == 0
}

// discardMissing closes the holes of a partition with empty ranges, which readers skip like compacted ones.
func (f *filler) discardMissing(j *fillJob, l shard.Lack) error {
	for _, hole := range l.Wanted {
		fill := l.Log.StartFill(hole)
		fill.Source(partition.SegmentInfo{Base: hole.Start, End: hole.End, Sparse: true})
		if err := fill.Reach(hole.End); err != nil {
			fill.Abandon()
			return err
		}
		if _, err := fill.Finish(); err != nil {
			return err
		}
		if taken, err := f.hand(j, fill); err != nil || !taken {
			return err
		}
		if topic := f.coordinated(j); topic != "" {
			f.set.host.Log.Error("coordinator discarded corrupt or missing records: "+afterLoss,
				"topic", topic, "partition", j.id.Index, "from", hole.Start, "up to", hole.End)
			continue
		}
		f.set.host.Log.Error("records lost: no remaining broker has them", "partition", j.id, "from", hole.Start, "up to", hole.End)
	}
	return nil
}
