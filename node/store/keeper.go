package store

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/recovery"
	"millrace/node/shard"
	locks "millrace/node/tasks"
	"millrace/partition"
	"millrace/wal"
)

// reportAfter is for how long a new copy is left out of AsideCopies, unless it is known to be orphaned. Most are deleted
// within that time, when the metadata has caught up or the partition has a leader again.
const reportAfter = 5 * time.Second

// ErrNoCopy means that this broker has no copy with the given id.
var ErrNoCopy = errors.New("no copy with that id is set aside on this broker")

// keeper sets aside the dropped replicas that recovery.Dispose keeps. It implements shard.Keeper.
type keeper struct {
	set *Set
	// waiter belongs to the task that reviews the copies (keeper_review.go).
	waiter host.Waiter
	// lock orders the changes to copies and their directories.
	lock locks.Lock
	// copies are the complete ones. Neither the slice nor its elements are modified.
	copies *host.Snapshot[[]keptCopy]
}

type keptCopy struct {
	*aside.Copy
	// reportFrom is when AsideCopies begins to list the copy in any case.
	reportFrom host.Instant
}

func newKeeper(s *Set) *keeper {
	t := s.host.Tasks
	return &keeper{set: s, waiter: t.NewWaiter(), lock: locks.NewLock(t), copies: host.NewSnapshot(t, new([]keptCopy))}
}

// removeLeftovers deletes, at startup, the partition directories that no checkpoint names. The checkpoint that dropped
// such a partition has first described the copy to keep, if any. A partition that was created after the last checkpoint
// is created again when its Raft entries are replayed.
func (s *Set) removeLeftovers(recovered []wal.RecoveredShard) error {
	hosted := map[string]bool{}
	for _, r := range recovered {
		for name := range shard.Directories(r) {
			hosted[shard.PartitionsDir+"/"+name] = true
		}
	}
	if err := s.keeper.load(hosted); err != nil {
		return err
	}
	names, err := s.host.Disk.List(shard.PartitionsDir)
	if err != nil {
		return fmt.Errorf("list the partitions: %w", err)
	}
	for _, name := range names {
		dir, ok := strings.CutSuffix(name, "/")
		path := shard.PartitionsDir + "/" + dir
		if !ok || !shard.IsDirectory(dir) || hosted[path] {
			// Keep what is not a partition directory, such as lost+found if the partitions have their own file system.
			continue
		}
		if err := s.partitions.RemoveDir(path); err != nil {
			return fmt.Errorf("remove an orphaned partition directory: %w", err)
		}
	}
	return nil
}

// load reads the copies at startup. hosted has the paths of the partition directories that checkpoints name.
func (k *keeper) load(hosted map[string]bool) error {
	found, err := aside.Recover(k.set.host.Disk, func(dir string) bool { return hosted[dir] })
	if err != nil {
		return err
	}
	copies := make([]keptCopy, len(found))
	for i, c := range found {
		copies[i].Copy = c
	}
	k.copies.Store(&copies)
	return nil
}

// Doubts implements shard.Keeper.
func (k *keeper) Doubts() bool {
	return recovery.MayHaveOrphans(k.set.metadata.published.Peek())
}

// MayKeep implements shard.Keeper.
func (k *keeper) MayKeep(id partition.ID, from aside.Origin) bool {
	d := k.dispose(k.set.metadata.published.Peek(), &aside.Copy{Origin: from, Log: partition.Checkpoint{ID: id}})
	if d == recovery.DeleteIfCovered || d == recovery.KeepUnlisted {
		k.set.checkpointer.requestDeferred() // an operator can see the copy only after a checkpoint
	}
	return d != recovery.DeleteNow
}

func (k *keeper) dispose(image *catalog.Image, c *aside.Copy) recovery.Disposal {
	return recovery.Dispose(image, c, k.set.metadata.formerTopic(c.Log.ID.Topic).purged)
}

// prepare records durably which orphans of a checkpoint are set aside. It runs between the checkpoint's sync and its
// installation.
func (k *keeper) prepare(all []*shard.Captured) error {
	prepared := false
	for _, captured := range all {
		for _, o := range captured.Orphans() {
			image := k.set.Catalog()
			c := k.describe(image, o)
			if len(c.Missing) == 0 || k.dispose(image, c) == recovery.DeleteNow {
				continue
			}
			if err := k.write(c); err != nil {
				return fmt.Errorf("set %s aside: %w", c.Origin.Directory, err)
			}
			o.Save = func() error { return k.complete(c) }
			prepared = true
		}
	}
	if !prepared {
		return nil
	}
	return k.set.host.Disk.SyncAll()
}

func (k *keeper) describe(image *catalog.Image, o *shard.Orphan) *aside.Copy {
	c := &aside.Copy{
		Cluster: image.ClusterID, Broker: k.set.o.Node, Topic: k.set.metadata.formerTopic(o.Log.ID.Topic).name,
		At: k.set.host.Clock.Wall().UnixMilli(), Generation: image.Generation, Origin: o.Origin, Log: o.Log,
	}
	if t, stored := image.StoredTopic(o.Log.ID.Topic); stored {
		c.Topic = t.Name
	}
	c.Missing = recovery.StoredRanges(c)
	return c
}

// write gives a copy its id and its directory. On a full disk that takes the space of the reserve file.
func (k *keeper) write(c *aside.Copy) error {
	var id [6]byte
	if !k.set.tasks.NewToken(id[:]) {
		return k.set.tasks.Reason()
	}
	c.ID = hex.EncodeToString(id[:])
	err := aside.Prepare(k.set.host.Disk, c)
	full := errors.Is(err, host.ErrNoSpace) || errors.Is(err, host.ErrNoInodes)
	if full && k.set.space.ReleaseReserve() {
		return aside.Prepare(k.set.host.Disk, c)
	}
	return err
}

// complete moves the files of a prepared copy, and hands it to the review.
func (k *keeper) complete(c *aside.Copy) error {
	if err := aside.Complete(k.set.host.Disk, c); err != nil {
		k.set.tasks.Fail(fmt.Errorf("set %s aside: %w", c.Origin.Directory, err)) // the next start repeats it
		return err
	}
	added := keptCopy{c, k.set.host.Clock.Now().Add(reportAfter)}
	k.lock.Do(func() { k.copies.Store(new(append(slices.Clip(*k.copies.Load()), added))) })
	k.waiter.Wake()
	return nil
}

// replace stores a new description of a copy, or deletes the copy if updated is nil.
func (k *keeper) replace(id string, updated *aside.Copy) (err error) {
	k.lock.Do(func() {
		copies := slices.Clone(*k.copies.Load())
		i := slices.IndexFunc(copies, func(c keptCopy) bool { return c.ID == id })
		if i < 0 {
			err = ErrNoCopy
			return
		}
		if updated != nil {
			// The result is valid even if a full disk cannot store it.
			copies[i].Copy = updated
			k.copies.Store(&copies)
			err = aside.Update(k.set.host.Disk, updated)
			return
		}
		if err = aside.Remove(k.set.host.Disk, id); err == nil {
			k.copies.Store(new(slices.Delete(copies, i, i+1)))
		}
	})
	return err
}

// AsideCopies returns the copies that this broker has set aside. The caller must not modify them.
func (s *Set) AsideCopies() (all []*aside.Copy) {
	for _, c := range *s.keeper.copies.Peek() {
		if c.Orphaned || s.host.Clock.Now() >= c.reportFrom {
			// A restore may follow a loss before the next review.
			all = append(all, recovery.WithoutStaleComparison(s.metadata.published.Peek(), c.Copy))
		}
	}
	return all
}

// DiscardAside deletes a copy that is set aside, or returns ErrNoCopy.
func (s *Set) DiscardAside(id string) error { return s.keeper.replace(id, nil) }
