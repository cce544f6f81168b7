package shard

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/shard/internal/hosted"
	"millrace/wal"
)

// pendingSnapshot is a received snapshot that is withheld from Raft until the local state is checkpointed.
type pendingSnapshot struct {
	m          *raftpb.Message
	partitions *hosted.PendingSnapshot
	lineage    lineage
	// last and term identify the last local entry that apply has passed to the partitions.
	last, term uint64
}

// checkSnapshot validates a complete MsgSnap and decodes its manifest.
func checkSnapshot(m *raftpb.Message) (*manifest, error) {
	meta := m.GetSnapshot().GetMetadata()
	if meta.GetIndex() == 0 || meta.GetTerm() == 0 || meta.GetTerm() > m.GetTerm() {
		return nil, fmt.Errorf("a snapshot of entry %d, term %d, in term %d", meta.GetIndex(), meta.GetTerm(), m.GetTerm())
	}
	return decodeManifest(m.GetSnapshot().GetData())
}

// snapshotObsolete reports whether Raft would skip installing a MsgSnap: its term is stale, or its entry is already
// applied or in the local log.
func (r *replica) snapshotObsolete(m *raftpb.Message) bool {
	meta := m.GetSnapshot().GetMetadata()
	term, err := r.window.Term(meta.GetIndex())
	inLog := err == nil && term == meta.GetTerm()
	return m.GetTerm() < r.term || meta.GetIndex() <= r.applied || inLog
}

// snapshotArrived handles a complete snapshot. Installing it discards the local WAL entries, which may be the last copy
// of committed records, because replicas with holes count toward the majority. Entries that match the manifest are
// therefore applied and checkpointed before Raft sees the snapshot.
func (r *replica) snapshotArrived(m *raftpb.Message) {
	if r.snapshotObsolete(m) {
		_ = r.node.Step(m) // Raft only responds, and does not use the data
		return
	}
	manifest, err := checkSnapshot(m)
	if err != nil {
		r.host.Log.Warn("dropped an invalid snapshot", "shard", r.id, "reason", err)
		return
	}
	r.pendingSnapshot = &pendingSnapshot{
		m: m, partitions: r.partitions.PrepareSnapshot(manifest.Partitions), lineage: manifest.lineage,
	}
	r.tryInstall()
}

// tryInstall passes the pending snapshot to Raft if all local state is in a durable checkpoint. Otherwise it requests a
// checkpoint or a read from the disk, whose completion calls it again.
func (r *replica) tryInstall() {
	a := r.pendingSnapshot
	if a == nil || r.dead {
		return
	}
	r.ready()
	if r.loader.busy {
		return
	}
	if err := a.apply(r); err != nil {
		r.fail(fmt.Errorf("apply entries committed by a snapshot: %w", err))
		return
	}
	if r.loader.busy {
		return
	}
	if !r.snapshotObsolete(a.m) {
		a.partitions.DropOrphans()
	}
	if r.capturing > 0 || r.unsaved() {
		// Withholding the snapshot is safe, since to Raft it is only a delayed message. A checkpoint that is still in
		// progress counts too: installed after the snapshot, it would overwrite the snapshot's state records.
		if r.capturing == 0 && r.o.Checkpoint != nil {
			r.o.Checkpoint()
		}
		return
	}
	if reads := a.partitions.PlanReads(); reads != nil {
		r.load(reads)
		return
	}
	r.pendingSnapshot = nil
	_ = r.node.Step(a.m)
	r.ready() // install now, before another event changes the checkpointed state
}

// unsaved reports whether the replica's state has changed since the last capture.
func (r *replica) unsaved() bool {
	return r.applied != r.captured || r.partitions.Unsaved()
}

// apply lets the partitions append what the snapshot proves committed of the unapplied local entries. The applied index
// does not advance. It stops at an entry that needs the disk, and starts the loader.
func (a *pendingSnapshot) apply(r *replica) error {
	end := min(r.window.last(), a.m.GetSnapshot().GetMetadata().GetIndex())
	if term, _ := r.window.Term(a.last); term != a.term { // another leader has replaced entries
		a.last = 0
	}
	// Partitions that the snapshot lacks need their committed entries only if they may be set aside.
	doubts := r.o.Keeper != nil && r.o.Keeper.Doubts()
	for index := max(r.applied, a.last) + 1; index <= end; index++ {
		e := r.window.slot(index).walEntry()
		if r.partitions.NeedsDisk(e) {
			r.loadEntries(index, end)
			break
		}
		if err := a.partitions.Apply(e, doubts && a.provesCommitted(r, index)); err != nil {
			return err
		}
		a.last, a.term = index, e.Term
	}
	r.partitions.Publish()
	return nil
}

// installSnapshot replaces the in-memory state by a snapshot that Raft has accepted, before any later entry enters the
// window. The caller must write the returned state records in the same append that compacts the WAL, so that a crash
// leaves either the old state or the new one.
func (r *replica) installSnapshot(s *raftpb.Snapshot) ([]wal.State, error) {
	index, term := s.GetMetadata().GetIndex(), s.GetMetadata().GetTerm()
	if r.capturing > 0 || r.unsaved() {
		return nil, fmt.Errorf("snapshot arrived before the local state was checkpointed")
	}
	m, err := decodeManifest(s.GetData())
	if err != nil {
		return nil, err
	}
	state, err := r.partitions.Install(index, m.Partitions)
	if err != nil {
		return nil, err
	}
	if r.machine != nil {
		more, err := r.machine.Install(m.Records)
		if err != nil {
			return nil, err
		}
		state = append(state, more...)
	}
	if m.members != nil && r.id == 0 {
		r.setMembers(m.members, s.GetMetadata().GetConfState())
	}
	r.record.members, r.record.conf = r.tracker.members, r.tracker.conf
	r.lineage = m.lineage
	state = append(r.saveLineage(state, index), r.record.next(index, term, index, term))
	// The snapshot does not show whether unapplied local proposals were committed, so their requests get no response.
	r.window.reset(index, term, r.pipeline.drop)
	r.pipeline.undecided = nil // the snapshot may include these entries, so their outcome stays unknown
	r.applied, r.appliedTerm, r.captured, r.compacted, r.replicatedIndex = index, term, index, index, index
	r.pipeline.limitDurable(index)
	r.pipeline.durable = index
	r.partitions.Publish()
	r.reads.complete(r.applied)
	r.partitions.FindHoles()
	// The snapshot lets the WAL free its files without a checkpoint, and with them the record that the dropped
	// partitions' directories are this broker's.
	if r.partitions.HasDropped() && r.o.Checkpoint != nil {
		r.o.Checkpoint()
	}
	r.o.Metrics.Snapshots.Add(1)
	r.host.Log.Info("installed a snapshot from the leader; fetching missing records",
		"shard", r.id, "entry", index, "partitions not whole", r.partitions.Incomplete())
	return state, nil
}

// provesCommitted reports whether the snapshot's lineage shows that an unapplied local entry is committed.
func (a *pendingSnapshot) provesCommitted(r *replica, index uint64) bool {
	id := r.lineage.at(index)
	return id != 0 && id == a.lineage.at(index)
}
