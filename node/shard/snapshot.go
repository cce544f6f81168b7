package shard

import (
	"fmt"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/level"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// arriving is a snapshot that waits for a checkpoint.
type arriving struct {
	m *raftpb.Message
	// manifests are by partition.
	manifests map[partition.ID]*manifestPartition
	// last and term are of the last entry that was looked at for what agrees with the manifests.
	last, term uint64
}

// checkSnapshot says whether a MsgSnap may be given to raft.
func checkSnapshot(m *raftpb.Message, knows level.Level) (*manifest, error) {
	meta := m.GetSnapshot().GetMetadata()
	if meta.GetIndex() == 0 || meta.GetTerm() == 0 || meta.GetTerm() > m.GetTerm() {
		return nil, fmt.Errorf("a snapshot of entry %d, term %d, in term %d", meta.GetIndex(), meta.GetTerm(), m.GetTerm())
	}
	return decodeManifest(m.GetSnapshot().GetData(), knows)
}

// needless reports whether raft would install nothing of a MsgSnap, whatever its data is.
func (r *replica) needless(m *raftpb.Message) bool {
	meta := m.GetSnapshot().GetMetadata()
	term, err := r.window.Term(meta.GetIndex())
	return m.GetTerm() < r.term || meta.GetIndex() <= r.applied || err == nil && term == meta.GetTerm()
}

// snapshotArrived takes a whole snapshot. It makes the write-ahead log forget everything before it, and a replica with holes
// counts for raft's majority, so nothing that this replica has may be forgotten: three replicas could do so one after the
// other. What is logged and agrees with the manifest is applied first, and raft hears of the snapshot when a checkpoint
// holds everything.
func (r *replica) snapshotArrived(m *raftpb.Message) {
	if r.needless(m) {
		_ = r.node.Step(m) // raft answers
		return
	}
	manifest, err := checkSnapshot(m, r.o.Knows)
	if err != nil {
		r.host.Log.Warn("dropped an invalid snapshot", "shard", r.id, "reason", err)
		return
	}
	r.arriving = &arriving{m: m, manifests: make(map[partition.ID]*manifestPartition, len(manifest.partitions))}
	for i := range manifest.partitions {
		r.arriving.manifests[manifest.partitions[i].ID] = &manifest.partitions[i]
	}
	r.tryInstall()
}

// tryInstall gives a snapshot that has arrived to raft, when a checkpoint holds all that is here; otherwise it asks for
// one.
func (r *replica) tryInstall() {
	a := r.arriving
	if a == nil || r.dead {
		return
	}
	r.ready()
	if err := a.apply(r); err != nil {
		r.fail(fmt.Errorf("apply entries committed by a snapshot: %w", err))
		return
	}
	if r.capturing > 0 || r.unsaved() {
		if r.capturing == 0 && r.o.Checkpoint != nil {
			r.o.Checkpoint()
		}
		return
	}
	r.arriving = nil
	_ = r.node.Step(a.m)
	r.ready() // at once, before anything else changes
}

// unsaved says that something changed since the last capture.
func (r *replica) unsaved() bool {
	return r.applied != r.captured || r.partitions.unsaved()
}

// apply appends to the partitions what is logged here behind the last applied entry and is part of what the manifest
// describes: a leader gives each offset once in a term, so a batch is the manifest's when its leader epoch is that of its
// offset. When raft commits these entries after all, applying them again finds the batches in place.
func (a *arriving) apply(r *replica) error {
	end := min(r.window.last(), a.m.GetSnapshot().GetMetadata().GetIndex())
	term, _ := r.window.Term(end)
	if a.last == end && a.term == term {
		return nil
	}
	for index := max(r.applied+1, r.window.first); index <= end; index++ {
		if err := a.applyEntry(r.partitions, &r.replay, r.window.slot(index)); err != nil {
			return err
		}
	}
	a.last, a.term = end, term
	r.show()
	return nil
}

func (a *arriving) applyEntry(here *partitions, payloads *replay, s *slot) error {
	if len(s.entry.GetData()) == 0 || s.entry.GetType() != raftpb.EntryNormal {
		return nil
	}
	entry, err := readEntry(s.entry.GetData())
	if err != nil {
		return err
	}
	bytes, err := payloads.payload(s)
	if err != nil && lost(s, err) {
		return nil
	}
	if err != nil {
		return err
	}
	defer bytes.release()
	var rec record
	for {
		more, err := entry.next(&rec)
		if err != nil || !more {
			return err
		}
		switch rec.kind {
		case kindAdopt:
			if m, term := a.manifests[rec.partition], s.entry.GetTerm(); m != nil && (m.base == rec.base(term) || m.Import.Number > 0 && m.home == 0) {
				err = here.adopt(rec.partition, rec.base(term), term)
			}
		case kindPrepare, kindCopy, kindSettle:
			err = a.applyMigration(here, &rec, &bytes, entry.wall)
		case kindImport:
			err = a.applyImport(here, &rec, &bytes, entry.wall)
		case kindBatch:
			var b []byte
			if b, err = bytes.take(rec.bytes); err == nil {
				err = a.append(here, &rec, s.entry.GetTerm(), b, entry.wall)
			}
		}
		if err != nil {
			return err
		}
	}
}

// applyMigration applies what is logged here of a move, as far as the manifest shows that it came to pass.
func (a *arriving) applyMigration(here *partitions, rec *record, bytes *cursor, wall int64) error {
	var b []byte
	if rec.carries() {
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
	case rec.kind == kindSettle && int32(rec.value) != m.base:
		return nil
	}
	return here.applyMigration(rec, b, wall)
}

// epochOfBatch is the leader epoch of the batch that b begins with.
func epochOfBatch(b []byte) int32 {
	h, err := batch.Parse(b)
	if err != nil {
		return -1
	}
	return h.LeaderEpoch
}

func (a *arriving) append(here *partitions, rec *record, term uint64, b []byte, wall int64) error {
	p, m := here.byID[rec.partition], a.manifests[rec.partition]
	if p == nil || m == nil || rec.baseOffset != p.log.End() || rec.baseOffset+int64(rec.count) > m.End {
		return nil
	}
	same, epoch := m.base == p.base, leaderEpoch(p.base, term)
	if m.Import.Number > 0 { // imports raise the base
		same, epoch = m.home == p.home, epochOfBatch(b)
	}
	if !same || m.EpochOf(rec.baseOffset) != epoch {
		return nil
	}
	here.touch(p)
	return p.log.Append(partition.Batch{Bytes: b, Wall: wall, Roll: rec.roll})
}

// installSnapshot makes a snapshot that raft hands out the state of this replica, and returns the records that say so,
// for the append to the write-ahead log that compacts it up to the snapshot. It runs before the entries behind it.
func (r *replica) installSnapshot(s *raftpb.Snapshot) ([]wal.State, error) {
	index, term := s.GetMetadata().GetIndex(), s.GetMetadata().GetTerm()
	if r.capturing > 0 || r.unsaved() {
		return nil, fmt.Errorf("snapshot arrived before the local state was checkpointed")
	}
	m, err := decodeManifest(s.GetData(), r.o.Knows)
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
	r.record.members, r.record.conf = r.others.members, r.others.conf
	state = append(state, r.record.next(index, term, index, term))
	// What was proposed here and is not applied has an unknown fate: nobody is answered.
	r.window.reset(index, term, r.transit.drop)
	r.applied, r.appliedTerm, r.captured, r.compacted, r.safe = index, term, index, index, index
	r.replay.end()
	r.partitions.ahead.settled, r.partitions.ahead.replayed = index, min(r.partitions.ahead.replayed, index)
	r.show()
	r.reads.answer(r.applied)
	r.countHoles()
	r.o.Numbers.Snapshots.Add(1)
	r.host.Log.Info("installed a snapshot from the leader; fetching missing records",
		"shard", r.id, "entry", index, "partitions not whole", r.partitions.missing)
	return state, nil
}
