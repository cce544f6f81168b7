package shard

import (
	"fmt"
	"slices"

	"millrace/node/aside"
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
	// Log is valid after Captured.Collect.
	Log partition.Checkpoint
	// Save may be set before Captured.Install, to keep the files. See partition.Log.Detach.
	Save func() error

	pending *partition.PendingCheckpoint
}

// Orphans returns the partitions that the checkpoint drops, and for which Keeper.MayKeep was true.
func (c *Captured) Orphans() (all []*Orphan) {
	for _, p := range c.dropped {
		if p.orphan != nil {
			all = append(all, p.orphan)
		}
	}
	return all
}

// DroppedDirectories returns the names of the directories of all partitions that the checkpoint drops.
func (c *Captured) DroppedDirectories() (names []string) {
	for _, p := range c.dropped {
		names = append(names, directoryName(p.id.String(), p.home))
	}
	return names
}

func (c *Captured) collectOrphans() (err error) {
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

func (s *partitions) originOf(p *hostedPartition) aside.Origin {
	return aside.Origin{
		Directory: partitionDir(p.id, p.home), Shard: s.o.ID, Home: p.home, Move: p.migration.Number,
		Sealed: p.migration.Stage == Sealed, Incoming: p.migration.incoming(),
	}
}

func (s *partitions) mayKeep(p *hostedPartition) bool {
	return s.o.Keeper != nil && p.log.End() > 0 && s.o.Keeper.MayKeep(p.id, s.originOf(p))
}

// flushIfOrphaned writes out the buffered records of a partition that is being dropped, if its files may be kept.
func (s *partitions) flushIfOrphaned(p *hostedPartition) {
	if s.mayKeep(p) {
		p.orphan = &Orphan{Origin: s.originOf(p), pending: p.log.BeginCheckpoint()}
	}
}

// dropOrphans drops the partitions that the snapshot lacks, if their files may be kept. That must precede the
// snapshot's checkpoint: the installation itself becomes durable without one, and a start would then delete the files.
func (a *pendingSnapshot) dropOrphans(r *replica) {
	for p := range r.partitions.all {
		m := a.manifests[p.id]
		listed := m != nil && m.home == p.home
		if !listed && r.partitions.mayKeep(p) {
			r.partitions.droppedEarly = append(r.partitions.droppedEarly, p.id)
			r.partitions.drop(p)
			r.noteHoles(p)
			r.publishApplied()
		}
	}
}

// provesCommitted reports whether the snapshot's lineage shows that an unapplied local entry is committed.
func (a *pendingSnapshot) provesCommitted(r *replica, index uint64) bool {
	id := r.lineage.at(index)
	return id != 0 && id == a.lineage.at(index)
}

// applyUnlisted applies a committed record to a partition that the snapshot lacks, as far as its copy needs it.
func (s *partitions) applyUnlisted(rec *record, term uint64, wall int64, bytes *payloadCursor) (err error) {
	var b []byte
	if rec.hasPayload() {
		if b, err = bytes.takeUnlessLost(rec.bytes); err != nil {
			return err
		}
	}
	p := s.byID[rec.partition]
	switch {
	case slices.Contains(s.droppedEarly, rec.partition): // creating it again would empty its directory
	case rec.kind == kindAdopt:
		return s.adopt(rec.partition, rec.base(term), term)
	case p == nil:
	case rec.kind == kindHistory:
		return s.applyHistory(rec)
	case rec.kind == kindBatch && rec.baseOffset == p.log.End() && bytes.lost:
		return s.skip(rec, term, wall)
	case rec.kind == kindBatch && rec.baseOffset == p.log.End():
		s.touch(p)
		return p.log.Append(partition.Batch{Bytes: b, Wall: wall, Roll: rec.roll})
	}
	return nil
}
