package repair

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
	"millrace/wal"
)

// A crash can leave partition directories that no checkpoint names. So can an operator, who mounts or copies those of
// another broker. A start deletes only the first kind, which it knows by their topics or by the file droppedName.

// droppedName is the file that lists, one a line, the directories that checkpoints have dropped and that may still
// exist. The metadata forgets a purged topic, so nothing else shows that they were this broker's.
const droppedName = "dropped-partitions"

// reviewUnknownEvery is how soon the report of an unknown directory ends after an operator has moved it.
const reviewUnknownEvery = 5 * time.Second

// RemoveLeftovers deletes, at startup, this broker's partition directories that no checkpoint names, and leaves those
// of unknown topics as they are. knows reports whether the WAL shows that this broker has or had a topic.
//
// The checkpoint that dropped a partition has first described the copy to keep, if any. A partition that was created
// after the last checkpoint is created again when its Raft entries are replayed.
func (k *Keeper) RemoveLeftovers(
	partitions *partition.Shared, recovered []wal.RecoveredShard, knows func(catalog.ID) bool,
) error {
	hosted := map[string]bool{}
	for _, r := range recovered {
		for name := range shard.Directories(r) {
			hosted[shard.PartitionsDir+"/"+name] = true
		}
	}
	if err := k.load(hosted); err != nil {
		return err
	}
	dirs, err := k.partitionDirectories()
	if err != nil {
		return err
	}
	dropped, err := k.readDropped()
	if err != nil {
		return err
	}
	var unknown []string
	for _, dir := range dirs {
		path := shard.PartitionsDir + "/" + dir
		if hosted[path] {
			continue
		}
		own := path == shard.SparesDir || dropped[dir] || knows(topicOf(dir))
		if !own {
			// This removes only an empty directory. Listing it would make the disk watch it, and fail once it is moved.
			if k.o.Host.Disk.Remove(path) != nil {
				unknown = append(unknown, dir)
				partitions.IgnoreLeftovers(path)
			}
			continue
		}
		if err := partitions.RemoveDir(path); err != nil {
			return fmt.Errorf("remove an orphaned partition directory: %w", err)
		}
	}
	k.dropped = slices.DeleteFunc(dirs, func(dir string) bool { return !dropped[dir] })
	k.unknown.Store(&unknown)
	return nil
}

// partitionDirectories returns the sorted names of the partition directories. It omits other entries, such as
// lost+found if the partitions have their own file system.
func (k *Keeper) partitionDirectories() (dirs []string, _ error) {
	names, err := k.o.Host.Disk.List(shard.PartitionsDir)
	if err != nil {
		return nil, fmt.Errorf("list the partitions: %w", err)
	}
	for _, name := range names {
		if dir, ok := strings.CutSuffix(name, "/"); ok && shard.IsDirectory(dir) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return dirs, nil
}

func topicOf(dir string) catalog.ID {
	id, _, _ := shard.ParseDirectory(dir)
	return id.Topic
}

// readDropped returns the directories that the file droppedName lists.
func (k *Keeper) readDropped() (map[string]bool, error) {
	text, err := datadir.ReadFile(k.o.Host.Disk, droppedName)
	if err != nil && !errors.Is(err, host.ErrNotExist) {
		return nil, fmt.Errorf("read %q in the data directory: %w", droppedName, err)
	}
	dropped := map[string]bool{}
	for dir := range strings.FieldsSeq(string(text)) {
		dropped[dir] = true
	}
	return dropped, nil
}

// RecordDrops adds the directories that a checkpoint drops to the file droppedName, and takes out those that are gone.
// It runs before the checkpoint's installation. A disk without space must not stop a checkpoint that frees some, so
// that failure is only logged: after a crash, the directories would count as unknown.
func (k *Keeper) RecordDrops(all []*shard.Captured) error {
	var added []string
	for _, captured := range all {
		added = append(added, captured.DroppedDirectories()...)
	}
	if len(added) == 0 {
		return nil
	}
	dirs, err := k.partitionDirectories()
	if err != nil {
		return err
	}
	// Without this sync, a power failure could bring back a directory that has left the list.
	if err := k.o.Host.Disk.SyncDir(shard.PartitionsDir); err != nil {
		return fmt.Errorf("sync the partitions: %w", err)
	}
	k.dropped = append(slices.DeleteFunc(k.dropped, func(dir string) bool {
		_, exists := slices.BinarySearch(dirs, dir)
		return !exists
	}), added...)
	err = k.withReserve(func() error {
		return datadir.ReplaceFile(k.o.Host.Disk, droppedName, []byte(strings.Join(k.dropped, "\n")+"\n"))
	})
	if isFull(err) {
		k.o.Limited.Warn("cannot record the deletion of partitions", "error", err)
		return nil
	}
	return err
}

// reviewUnknown forgets the unknown directories that are gone, or whose topics have turned out to be this cluster's.
// The second happens if the metadata lagged behind a shard at a crash. It reports whether any is left.
func (k *Keeper) reviewUnknown() bool {
	unknown := *k.unknown.Load()
	if len(unknown) == 0 {
		return false
	}
	dirs, err := k.partitionDirectories()
	if err != nil {
		return true
	}
	image := k.o.Node.Catalog()
	unknown = slices.DeleteFunc(slices.Clone(unknown), func(dir string) bool {
		_, exists := slices.BinarySearch(dirs, dir)
		_, stored := image.StoredTopic(topicOf(dir))
		return !exists || stored
	})
	k.unknown.Store(&unknown)
	return len(unknown) > 0
}

// watchUnknown is the task that reports unknown directories until an operator has moved them.
func (k *Keeper) watchUnknown(w host.Waiter) {
	if k.reviewUnknown() {
		unknown := k.UnknownDirectories()
		k.o.Host.Log.Warn("found partitions of unknown topics, and left them as they are: see `millrace cluster health`",
			"directories", len(unknown), "first", shard.PartitionsDir+"/"+unknown[0])
	}
	for !k.o.Tasks.StoppedOrFailed() && k.reviewUnknown() {
		w.WaitUntil(k.o.Host.Clock.Now().Add(reviewUnknownEvery))
	}
}

// UnknownDirectories returns the directories below shard.PartitionsDir that this broker neither uses nor deletes.
func (k *Keeper) UnknownDirectories() []string { return *k.unknown.Peek() }
