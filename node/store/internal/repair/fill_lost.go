package repair

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/internal/holes"
	"millrace/node/shard"
	"millrace/partition"
)

// discardAfter is the repair backoff above which missing records are discarded, if their loss was accepted. Failed
// attempts reach it after about six seconds.
const discardAfter = 6 * time.Second

// mayDiscard reports whether a stalled repair may give up its missing records. A failed repair alone never permits that,
// because a replica that has them may only be unreachable.
func (f *Filler) mayDiscard(j *fillJob, verdict holes.Verdict) bool {
	if verdict.Discardable && f.mayDiscardInternal(j) {
		return true
	}
	return j.delay > discardAfter && f.lossAccepted(j.shard, j.id)
}

// lossAccepted reports whether a partition may continue without records that no replica has: its shard is fenced, the
// authoritative replica is local, and the loss was accepted.
func (f *Filler) lossAccepted(local *shard.Shard, id partition.ID) bool {
	image := f.o.Node.Catalog()
	listed, ok := image.Shard(local.ID())
	if !ok || listed.Fence == nil || listed.Fence.Source != f.o.Moves.OwnReplica(listed) {
		return false
	}
	t, p, ok := image.Partition(catalogID(id))
	owned := ok && p.Shard == listed.ID
	return owned && !listed.Fence.Clean && listed.Fence.Lets(catalogID(id), f.o.Settings(image, t).LossAllowed)
}

// AfterLoss explains to operators the consequences of losing records of a group or transaction coordinator.
const AfterLoss = "consumer groups may revert to older committed offsets and reprocess records, " +
	"and open transactions may need `millrace transaction abort`"

// internalTopic returns the name of the job's topic if it is internal, and otherwise "".
func (f *Filler) internalTopic(j *fillJob) string {
	if t, _, ok := f.o.Node.Catalog().Partition(catalogID(j.id)); ok && catalog.IsInternal(t.Name) {
		return t.Name
	}
	return ""
}

// mayDiscardInternal reports whether Options.PastDamage permits discarding records of the job that no replica has.
func (f *Filler) mayDiscardInternal(j *fillJob) bool {
	return f.o.PastDamage && f.internalTopic(j) != "" && f.shardOwns(j)
}

// discardMissing closes the holes of a partition with empty ranges, which readers skip like compacted ones.
func (f *Filler) discardMissing(j *fillJob, l shard.Lack) error {
	if err := f.recordGaps(j, l.Wanted); err != nil {
		return err
	}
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
		if taken, err := f.submit(j, fill); err != nil || !taken {
			return err
		}
		if topic := f.internalTopic(j); topic != "" {
			f.o.Host.Log.Error("coordinator discarded corrupt or missing records: "+AfterLoss,
				"topic", topic, "partition", j.id.Index, "from", hole.Start, "up to", hole.End)
			continue
		}
		f.o.Host.Log.Error("records lost: no remaining broker has them",
			"partition", j.id, "from", hole.Start, "up to", hole.End)
	}
	return nil
}

// recordGaps records the offsets that an accepted loss gives up. The partition's history still covers them, so a broker
// that returns with their records could not tell otherwise that it has the only copy.
func (f *Filler) recordGaps(j *fillJob, missing []partition.OffsetRange) error {
	image := f.o.Node.Catalog()
	if image.Fence(j.shard.ID()) == nil {
		return nil
	}
	var gaps []catalog.Gap
	for _, hole := range missing {
		gaps = append(gaps, catalog.Gap(hole))
	}
	r := f.o.Node.Change(image.RecordGaps(catalogID(j.id), gaps), f.o.Peers.Deadline(f.o.ProposalTimeout))
	if r.Error != wire.ErrNone {
		return fmt.Errorf("record the lost offsets: %v: %s", r.Error, r.Message)
	}
	return nil
}
