package repair

import (
	"errors"
	"fmt"
	"time"

	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/partition"
)

// ReviewEvery is the pause between two reviews of the copies that are set aside.
const ReviewEvery = 500 * time.Millisecond

// review is the task that deletes copies once that is proven safe, and finds out which records only the others have. It
// starts when the image is newer than the start of this node, and so than the copies of earlier starts.
func (k *Keeper) review(w host.Waiter) {
	for !k.o.Tasks.StoppedOrFailed() {
		copies := *k.copies.Load()
		if len(copies) == 0 {
			w.Wait()
			continue
		}
		unreachable := map[int32]bool{}
		for _, c := range copies {
			if c.Unreadable != nil || k.o.Tasks.Stopped() {
				continue
			}
			if err := k.reviewCopy(c.Copy, unreachable); err != nil && !errors.Is(err, ErrNoCopy) {
				k.o.Limited.Warn("cannot update or delete a copy that is set aside", "copy", c.ID, "error", err)
			}
		}
		w.WaitUntil(k.o.Host.Clock.Now().Add(ReviewEvery))
	}
}

func (k *Keeper) reviewCopy(c *aside.Copy, unreachable map[int32]bool) error {
	image := k.o.Node.Catalog()
	if recovery.IsForeignCopy(image, c) {
		return nil
	}
	if current := recovery.WithoutStaleComparison(image, c); current != c {
		return k.replace(c.ID, current)
	}
	updated := *c
	switch d := k.Dispose(image, c); d {
	case recovery.DeleteNow:
		return k.replace(c.ID, nil)
	case recovery.AwaitMetadata:
		return nil
	case recovery.KeepUnlisted:
		if c.Orphaned {
			return nil
		}
	case recovery.DeleteIfServed, recovery.DeleteIfCovered:
		if c.Compared {
			return nil // a partition never regains offsets that it has continued without
		}
		live := k.liveLog(image, c.Log.ID, unreachable)
		if live == nil {
			return nil
		}
		updated.Missing, updated.Compared = recovery.MissingFrom(image, c, live), true
		updated.Losses = recovery.LossesOf(image, c)
		if d == recovery.DeleteIfServed || len(updated.Missing) == 0 {
			return k.replace(c.ID, nil)
		}
	}
	updated.Orphaned = true
	k.o.Host.Log.Warn("set aside a copy of a partition with records that the cluster lacks: see `millrace cluster health`",
		"copy", c.ID, "topic", c.Topic, "partition", c.Log.ID, "offsets", fmt.Sprint(updated.Missing))
	return k.replace(c.ID, &updated)
}

// liveLog describes a partition as its leader has it, or returns nil if no leader has a complete log. It skips the
// leaders in unreachable, and adds one that fails, so that a review waits for each at most once.
func (k *Keeper) liveLog(image *catalog.Image, id partition.ID, unreachable map[int32]bool) *partition.Manifest {
	_, p, _ := image.Partition(catalogID(id))
	if !recovery.HasQuorum(image, p.Shard) {
		return nil
	}
	leader, known := k.o.Node.Leader(p.Shard)
	if !known || leader.Offline || unreachable[leader.Node] {
		return nil
	}
	live, err := k.AskLiveLog(leader.Node, p.Shard, catalog.Numbered{ID: catalogID(id), Number: p.Moved})
	unreachable[leader.Node] = err != nil
	return live
}
