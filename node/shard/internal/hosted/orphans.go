package hosted

import (
	"fmt"
	"slices"

	"millrace/node/aside"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
)

// Keeper tells a shard which dropped partitions may have the last copy of some records. That affects only local files,
// never the replicated state. Its methods must not block.
type Keeper interface {
	// MayKeep reports whether the files of a partition may have to outlive its removal from the shard.
	MayKeep(partition.ID, aside.Origin) bool
	// Doubts reports whether a recovery or a loss may have orphaned any partition.
	Doubts() bool
}

// Orphan is a dropped partition whose files a checkpoint has flushed, because the Keeper may want them.
type Orphan struct {
	Origin aside.Origin
	// Log is valid after Checkpoint.Collect.
	Log partition.Checkpoint
	// Save may be set before the checkpoint is installed, to keep the files. See partition.Log.Detach.
	Save func() error

	pending *partition.PendingCheckpoint
}

// Orphans returns the partitions that the checkpoint drops, and for which Keeper.MayKeep was true.
func (c *Checkpoint) Orphans() (all []*Orphan) {
	for _, p := range c.dropped {
		if p.orphan != nil {
			all = append(all, p.orphan)
		}
	}
	return all
}

// DroppedDirectories returns the names of the directories of all partitions that the checkpoint drops.
func (c *Checkpoint) DroppedDirectories() (names []string) {
	for _, p := range c.dropped {
		names = append(names, entry.DirectoryName(p.id.String(), p.Home))
	}
	return names
}

func (c *Checkpoint) collectOrphans() (err error) {
	for _, o := range c.Orphans() {
		if o.Log, err = o.pending.Wait(); err != nil {
			return fmt.Errorf("flush %s: %w", o.Origin.Directory, err)
		}
	}
	return nil
}

// releaseFiles deletes or hands over the files of a dropped partition, once no durable checkpoint names it.
func (p *hostedPartition) releaseFiles() {
	if p.orphan != nil && p.orphan.Save != nil {
		p.log.Detach(p.orphan.Save)
		return
	}
	p.log.Checkpointed()
}

func (s *Partitions) originOf(p *hostedPartition) aside.Origin {
	return aside.Origin{
		Directory: entry.PartitionDir(p.id, p.Home), Shard: s.o.ID, Home: p.Home, Move: p.Migration.Number,
		Sealed: p.Migration.Stage == entry.Sealed, Incoming: p.Migration.Arriving(),
	}
}

func (s *Partitions) mayKeep(p *hostedPartition) bool {
	return s.o.Keeper != nil && p.log.End() > 0 && s.o.Keeper.MayKeep(p.id, s.originOf(p))
}

// flushIfOrphaned writes out the buffered records of a partition that is being dropped, if its files may be kept.
func (s *Partitions) flushIfOrphaned(p *hostedPartition) {
	if s.mayKeep(p) {
		p.orphan = &Orphan{Origin: s.originOf(p), pending: p.log.BeginCheckpoint()}
	}
}

// DropOrphans drops the partitions that the snapshot lacks, if their files may be kept. That must precede the
// snapshot's checkpoint: the installation itself becomes durable without one, and a start would then delete the files.
func (a *PendingSnapshot) DropOrphans() {
	s := a.partitions
	for p := range s.all {
		m := a.manifests[p.id]
		listed := m != nil && m.Home == p.Home
		if !listed && s.mayKeep(p) {
			s.droppedEarly = append(s.droppedEarly, p.id)
			s.drop(p)
			s.noteHoles(p)
			s.Publish()
		}
	}
}

// applyUnlisted applies a committed record to a partition that the snapshot lacks, as far as the files that the Keeper
// may want need it.
func (s *Partitions) applyUnlisted(rec *entry.Record, term uint64, wall int64, bytes *payloadCursor) (err error) {
	var b []byte
	if rec.HasPayload() {
		if b, err = bytes.takeUnlessLost(rec.Bytes); err != nil {
			return err
		}
	}
	p := s.byID[rec.Partition]
	switch {
	case slices.Contains(s.droppedEarly, rec.Partition): // creating it again would empty its directory
	case rec.Kind == entry.KindAdopt:
		return s.adopt(rec.Partition, rec.EpochBase(term), term)
	case p == nil:
	case rec.Kind == entry.KindHistory:
		return s.applyHistory(rec)
	case rec.Kind == entry.KindBatch && rec.BaseOffset == p.log.End() && bytes.lost:
		return s.skip(rec, term, wall)
	case rec.Kind == entry.KindBatch && rec.BaseOffset == p.log.End():
		s.touch(p)
		return p.log.Append(partition.Batch{Bytes: b, Wall: wall, Roll: rec.Roll})
	}
	return nil
}
