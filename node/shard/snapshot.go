package shard

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// pendingSnapshot is a received snapshot that is withheld from Raft until the local state is checkpointed.
type pendingSnapshot struct {
	m *raftpb.Message
	// manifests indexes the snapshot's content by partition.
	manifests map[partition.ID]*manifestPartition
	// listed has the same, in the snapshot's order.
	listed  []manifestPartition
	lineage lineage
	// last and term identify the last local entry that apply has compared with the manifests.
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
	r.pendingSnapshot = &pendingSnapshot{m: m, manifests: make(map[partition.ID]*manifestPartition, len(manifest.partitions))}
	r.pendingSnapshot.listed = manifest.partitions
	r.pendingSnapshot.lineage = manifest.lineage
	for i := range manifest.partitions {
		r.pendingSnapshot.manifests[manifest.partitions[i].ID] = &manifest.partitions[i]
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
		a.dropOrphans(r)
	}
	if r.capturing > 0 || r.unsaved() {
		// Withholding the snapshot is safe, since to Raft it is only a delayed message. A checkpoint that is still in
		// progress counts too: installed after the snapshot, it would overwrite the snapshot's state records.
		if r.capturing == 0 && r.o.Checkpoint != nil {
			r.o.Checkpoint()
		}
		return
	}
	if r.loadDirectories(a.listed) {
		return
	}
	r.pendingSnapshot = nil
	_ = r.node.Step(a.m)
	r.ready() // install now, before another event changes the checkpointed state
}

// unsaved reports whether the replica's state has changed since the last capture.
func (r *replica) unsaved() bool {
	return r.applied != r.captured || r.partitions.unsaved()
}

// apply appends those batches of unapplied local entries that the manifest proves committed. A leader assigns each
// offset once per term, so a batch is committed if the manifest has the same leader epoch at its offset. The applied
// index does not advance; if Raft commits these entries later, their batches are skipped. It stops at an entry that needs
// the disk, and starts the loader.
func (a *pendingSnapshot) apply(r *replica) error {
	end := min(r.window.last(), a.m.GetSnapshot().GetMetadata().GetIndex())
	if term, _ := r.window.Term(a.last); term != a.term { // another leader has replaced entries
		a.last = 0
	}
	// Partitions that the snapshot lacks need their committed entries only if they may be set aside.
	doubts := r.o.Keeper != nil && r.o.Keeper.Doubts()
	for index := max(r.applied, a.last) + 1; index <= end; index++ {
		s := r.window.slot(index)
		if r.partitions.needsDisk(s) {
			r.loadEntries(index, end)
			break
		}
		if err := a.applyEntry(r.partitions, s, doubts && a.provesCommitted(r, index)); err != nil {
			return err
		}
		a.last, a.term = index, s.entry.GetTerm()
	}
	r.publishApplied()
	return nil
}

func (a *pendingSnapshot) applyEntry(hosted *partitions, s *slot, saveUnlisted bool) error {
	if len(s.entry.GetData()) == 0 || s.entry.GetType() != raftpb.EntryNormal {
		return nil
	}
	entry, err := readEntry(s.entry.GetData())
	if err != nil {
		return err
	}
	bytes, err := hosted.loaded.payload(s)
	// Lost batches leave holes, so that those of later entries still continue the log.
	bytes.lost = err != nil && payloadLost(s, err)
	if err != nil && !bytes.lost {
		return err
	}
	var rec record
	for {
		more, err := entry.next(&rec)
		if err != nil || !more {
			return err
		}
		if saveUnlisted && a.manifests[rec.partition] == nil {
			if err := hosted.applyUnlisted(&rec, s.entry.GetTerm(), entry.wall, &bytes); err != nil {
				return err
			}
			continue
		}
		switch rec.kind {
		case kindAdopt:
			m, term := a.manifests[rec.partition], s.entry.GetTerm()
			// An import may have raised the epoch base since the partition was created.
			if m != nil && (m.base == rec.base(term) || (m.Import.Number > 0 && m.home == 0)) {
				err = hosted.adopt(rec.partition, rec.base(term), term)
			}
		case kindPrepare, kindState, kindCopy, kindSettle:
			err = a.applyMigration(hosted, &rec, &bytes, entry.wall)
		case kindImport:
			err = a.applyImport(hosted, &rec, &bytes, entry.wall)
		case kindBatch:
			err = a.append(hosted, &rec, s.entry.GetTerm(), &bytes, entry.wall)
		}
		if err != nil {
			return err
		}
	}
}

// applyMigration applies a migration record of an unapplied entry if it is consistent with the snapshot's manifest.
func (a *pendingSnapshot) applyMigration(hosted *partitions, rec *record, bytes *payloadCursor, wall int64) error {
	var b []byte
	if rec.hasPayload() {
		var err error
		if b, err = bytes.take(rec.bytes); err != nil {
			return err
		}
	}
	m := a.manifests[rec.partition]
	switch {
	case m == nil || m.home != rec.number:
		return nil
	case rec.kind == kindCopy && (rec.value > m.End || m.EpochOf(rec.baseOffset) != epochOfBatch(b)):
		return nil
	case rec.kind == kindPrepare && preparesBeyond(rec, &m.Manifest):
		return nil
	case rec.kind == kindSettle && int32(rec.value) != m.base:
		return nil
	}
	return hosted.applyMigration(rec, b, wall)
}

// preparesBeyond reports whether a prepare record has a later log start or end than a snapshot's manifest. A deposed leader has
// proposed it then, and the snapshot could not be installed after it.
func preparesBeyond(rec *record, snapshot *partition.Manifest) bool {
	m, err := partition.DecodeManifest(rec.command)
	return err == nil && (m.End > snapshot.End || m.LogStart > snapshot.LogStart)
}

// epochOfBatch is the leader epoch of the batch that b begins with, or -1 if its header cannot be parsed.
func epochOfBatch(b []byte) int32 {
	h, err := batch.Parse(b)
	if err != nil {
		return -1
	}
	return h.LeaderEpoch
}

// append appends a batch that the manifest proves committed, or leaves a hole if its bytes are lost.
func (a *pendingSnapshot) append(hosted *partitions, rec *record, term uint64, bytes *payloadCursor, wall int64) error {
	b, err := bytes.takeUnlessLost(rec.bytes)
	if err != nil {
		return err
	}
	p, m := hosted.byID[rec.partition], a.manifests[rec.partition]
	if p == nil || m == nil || rec.baseOffset != p.log.End() || rec.baseOffset+int64(rec.count) > m.End {
		return nil
	}
	same, epoch := m.base == p.base, leaderEpoch(p.base, term)
	if m.Import.Number > 0 { // an import may have raised the epoch base, so use the epoch stamped in the batch
		same = m.home == p.home
		if !bytes.lost {
			epoch = epochOfBatch(b)
		}
	}
	if !same || m.EpochOf(rec.baseOffset) != epoch {
		// The manifest does not prove this batch committed: another leader wrote that offset, or it belongs to another
		// incarnation of the partition. Skipping it also skips the later ones, which no longer continue the log.
		return nil
	}
	hosted.touch(p)
	followHistory(p, m.History(), rec.baseOffset+int64(rec.count))
	if bytes.lost {
		return hosted.skip(rec, term, wall)
	}
	return p.log.Append(partition.Batch{Bytes: b, Wall: wall, Roll: rec.roll})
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
	state, err := r.partitions.install(m)
	if err != nil {
		return nil, err
	}
	for _, p := range r.partitions.dropped {
		r.noteHoles(p)
	}
	if r.machine != nil {
		more, err := r.machine.Install(m.records)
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
	r.pipeline.durable, r.partitions.staging.replayed = index, min(r.partitions.staging.replayed, index)
	r.publishApplied()
	r.reads.complete(r.applied)
	r.countHoles()
	r.o.Metrics.Snapshots.Add(1)
	r.host.Log.Info("installed a snapshot from the leader; fetching missing records",
		"shard", r.id, "entry", index, "partitions not whole", r.partitions.incomplete)
	return state, nil
}
