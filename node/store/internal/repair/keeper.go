package repair

import (
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	locks "millrace/internal/base/tasks"
	"millrace/node/aside"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/partition"
)

// reportAfter is for how long a new copy is left out of AsideCopies, unless it is known to be orphaned. Most are deleted
// within that time, when the metadata has caught up or the partition has a leader again.
const reportAfter = 5 * time.Second

// ErrNoCopy means that this broker has no copy with the given id.
var ErrNoCopy = errors.New("no copy with that id is set aside on this broker")

// Keeper sets aside the dropped replicas that recovery.Dispose keeps. It implements shard.Keeper.
type Keeper struct {
	o *Options
	// formerTopic names a topic that the metadata no longer has.
	formerTopic func(catalog.ID) string
	// waiter belongs to the task that reviews the copies (keeper_review.go).
	waiter host.Waiter
	// lock orders the changes to copies and their directories.
	lock locks.Lock
	// copies are the complete ones. Neither the slice nor its elements are modified.
	copies *host.Snapshot[[]keptCopy]
	// dropped is the content of the file droppedName. After the start, only the checkpointer's task uses it.
	dropped []string
	// unknown are the sorted names of the directories that RemoveLeftovers has left.
	unknown *host.Snapshot[[]string]
}

type keptCopy struct {
	*aside.Copy
	// reportFrom is when AsideCopies begins to list the copy in any case.
	reportFrom host.Instant
}

// NewKeeper returns a keeper without copies.
func NewKeeper(o *Options, formerTopic func(catalog.ID) string) *Keeper {
	t := o.Host.Tasks
	return &Keeper{
		o: o, formerTopic: formerTopic, waiter: t.NewWaiter(), lock: locks.NewLock(t),
		copies: host.NewSnapshot(t, new([]keptCopy)), unknown: host.NewSnapshot(t, new([]string)),
	}
}

// Start starts the reviews of the copies, and of unknown directories.
func (k *Keeper) Start() {
	k.o.Tasks.StartWith("copy-review", k.waiter, k.review)
	if len(*k.unknown.Load()) > 0 {
		k.o.Tasks.Start("unknown-partitions", k.watchUnknown)
	}
}

// load reads the copies at startup. hosted has the paths of the partition directories that checkpoints name.
func (k *Keeper) load(hosted map[string]bool) error {
	found, err := aside.Recover(k.o.Host.Disk, func(dir string) bool { return hosted[dir] })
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
func (k *Keeper) Doubts() bool {
	return recovery.MayHaveOrphans(k.o.Node.PeekCatalog())
}

// MayKeep implements shard.Keeper.
func (k *Keeper) MayKeep(id partition.ID, from aside.Origin) bool {
	d := k.Dispose(k.o.Node.PeekCatalog(), &aside.Copy{Origin: from, Log: partition.Checkpoint{ID: id}})
	if d == recovery.DeleteIfCovered || d == recovery.KeepUnlisted {
		k.o.Node.RequestDeferredCheckpoint() // an operator can see the copy only after a checkpoint
	}
	return d != recovery.DeleteNow
}

// Dispose decides whether a copy is kept.
func (k *Keeper) Dispose(image *catalog.Image, c *aside.Copy) recovery.Disposal {
	return recovery.Dispose(image, c)
}

// Prepare records durably which orphans of a checkpoint are set aside. It runs between the checkpoint's sync and its
// installation.
func (k *Keeper) Prepare(all []*shard.Captured) error {
	prepared := false
	for _, captured := range all {
		for _, o := range captured.Orphans() {
			image := k.o.Node.Catalog()
			c := k.describe(image, o)
			if len(c.Missing) == 0 || k.Dispose(image, c) == recovery.DeleteNow {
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
	return k.o.Host.Disk.SyncAll()
}

func (k *Keeper) describe(image *catalog.Image, o *shard.Orphan) *aside.Copy {
	name := k.formerTopic(o.Log.ID.Topic)
	c := &aside.Copy{
		Cluster: image.ClusterID, Broker: k.o.Self, Topic: name,
		At: k.o.Host.Clock.Wall().UnixMilli(), Generation: image.Generation, Origin: o.Origin, Log: o.Log,
	}
	if t, stored := image.StoredTopic(o.Log.ID.Topic); stored {
		c.Topic = t.Name
	}
	c.Missing = recovery.StoredRanges(c)
	return c
}

// write gives a copy its id and its directory. On a full disk that takes the space of the reserve file.
func (k *Keeper) write(c *aside.Copy) error {
	var id [6]byte
	if !k.o.Tasks.NewToken(id[:]) {
		return k.o.Tasks.Reason()
	}
	c.ID = hex.EncodeToString(id[:])
	return k.withReserve(func() error { return aside.Prepare(k.o.Host.Disk, c) })
}

// withReserve repeats a write that a full disk has failed, with the space of the reserve file.
func (k *Keeper) withReserve(write func() error) error {
	err := write()
	if isFull(err) && k.o.Space.ReleaseReserve() {
		return write()
	}
	return err
}

func isFull(err error) bool {
	return errors.Is(err, host.ErrNoSpace) || errors.Is(err, host.ErrNoInodes)
}

// complete moves the files of a prepared copy, and hands it to the review.
func (k *Keeper) complete(c *aside.Copy) error {
	if err := aside.Complete(k.o.Host.Disk, c); err != nil {
		k.o.Tasks.Fail(fmt.Errorf("set %s aside: %w", c.Origin.Directory, err)) // the next start repeats it
		return err
	}
	added := keptCopy{c, k.o.Host.Clock.Now().Add(reportAfter)}
	k.lock.Do(func() { k.copies.Store(new(append(slices.Clip(*k.copies.Load()), added))) })
	k.waiter.Wake()
	return nil
}

// replace stores a new description of a copy, or deletes the copy if updated is nil.
func (k *Keeper) replace(id string, updated *aside.Copy) (err error) {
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
			err = aside.Update(k.o.Host.Disk, updated)
			return
		}
		if err = aside.Remove(k.o.Host.Disk, id); err == nil {
			k.copies.Store(new(slices.Delete(copies, i, i+1)))
		}
	})
	return err
}

// AsideCopies returns the copies that this broker has set aside. The caller must not modify them.
func (k *Keeper) AsideCopies() (all []*aside.Copy) {
	for _, c := range *k.copies.Peek() {
		if c.Orphaned || k.o.Host.Clock.Now() >= c.reportFrom {
			// A restore may follow a loss before the next review.
			all = append(all, recovery.WithoutStaleComparison(k.o.Node.PeekCatalog(), c.Copy))
		}
	}
	return all
}

// Copies is AsideCopies with those that are too new to be reported.
func (k *Keeper) Copies() (all []*aside.Copy) {
	for _, c := range *k.copies.Peek() {
		all = append(all, c.Copy)
	}
	return all
}

// Discard deletes a copy, or returns ErrNoCopy.
func (k *Keeper) Discard(id string) error { return k.replace(id, nil) }
