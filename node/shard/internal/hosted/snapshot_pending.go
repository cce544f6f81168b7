package hosted

import (
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// PendingSnapshot prepares the partitions for a received snapshot. Installing that discards the local WAL entries,
// which may be the last copy of committed records. Those that agree with the snapshot are therefore applied first.
type PendingSnapshot struct {
	partitions *Partitions
	// listed has the snapshot's partitions in its order, and manifests indexes them.
	listed    []entry.SnapshotPartition
	manifests map[partition.ID]*entry.SnapshotPartition
}

// PrepareSnapshot returns the PendingSnapshot for the partitions that a snapshot lists. It changes nothing.
func (s *Partitions) PrepareSnapshot(listed []entry.SnapshotPartition) *PendingSnapshot {
	a := &PendingSnapshot{s, listed, make(map[partition.ID]*entry.SnapshotPartition, len(listed))}
	for i := range listed {
		a.manifests[listed[i].ID] = &listed[i]
	}
	return a
}

// Apply appends those batches of an unapplied entry that the snapshot proves committed. A leader assigns each offset
// once per term, so a batch is committed if the partition's manifest has the same leader epoch at its offset. If Raft
// commits the entry later, Partitions.Apply skips these batches.
//
// NeedsDisk must be false for the entry. With saveUnlisted, the caller knows that the entry is committed, and it is
// also applied to the partitions that the snapshot lacks, whose files the Keeper may want.
func (a *PendingSnapshot) Apply(e wal.Entry, saveUnlisted bool) error {
	if !entry.HasRecords(&e) {
		return nil
	}
	reader, err := entry.Read(e.Data)
	if err != nil {
		return err
	}
	bytes, err := a.partitions.loaded.payload(&e)
	// Lost batches leave holes, so that those of later entries still continue the log.
	bytes.lost = err != nil && payloadLost(&e, err)
	if err != nil && !bytes.lost {
		return err
	}
	var rec entry.Record
	for {
		more, err := reader.Next(&rec)
		if err != nil || !more {
			return err
		}
		if saveUnlisted && a.manifests[rec.Partition] == nil {
			if err := a.partitions.applyUnlisted(&rec, e.Term, reader.Wall, &bytes); err != nil {
				return err
			}
			continue
		}
		switch rec.Kind {
		case entry.KindAdopt:
			m, term := a.manifests[rec.Partition], e.Term
			// An import may have raised the epoch base since the partition was created.
			if m != nil && (m.Base == rec.EpochBase(term) || (m.Import.Number > 0 && m.Home == 0)) {
				err = a.partitions.adopt(rec.Partition, rec.EpochBase(term), term)
			}
		case entry.KindPrepare, entry.KindState, entry.KindCopy, entry.KindSettle:
			err = a.applyMigration(&rec, &bytes, reader.Wall)
		case entry.KindImport:
			err = a.applyImport(&rec, &bytes, reader.Wall)
		case entry.KindBatch:
			err = a.append(&rec, e.Term, &bytes, reader.Wall)
		}
		if err != nil {
			return err
		}
	}
}

// applyMigration applies a migration record of an unapplied entry if it is consistent with the snapshot's manifest.
func (a *PendingSnapshot) applyMigration(rec *entry.Record, bytes *payloadCursor, wall int64) error {
	var b []byte
	if rec.HasPayload() {
		var err error
		if b, err = bytes.take(rec.Bytes); err != nil {
			return err
		}
	}
	m := a.manifests[rec.Partition]
	switch {
	case m == nil || m.Home != rec.Number:
		return nil
	case rec.Kind == entry.KindCopy && (rec.Value > m.End || m.EpochOf(rec.BaseOffset) != epochOfBatch(b)):
		return nil
	case rec.Kind == entry.KindPrepare && preparesBeyond(rec, &m.Manifest):
		return nil
	case rec.Kind == entry.KindSettle && int32(rec.Value) != m.Base:
		return nil
	}
	return a.partitions.applyMigration(rec, b, wall)
}

// preparesBeyond reports whether a prepare record has a later log start or end than a snapshot's manifest. A deposed
// leader has proposed it then, and the snapshot could not be installed after it.
func preparesBeyond(rec *entry.Record, snapshot *partition.Manifest) bool {
	m, err := partition.DecodeManifest(rec.Body)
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

// append appends a batch that the snapshot's manifest proves committed, or leaves a hole if its bytes are lost.
func (a *PendingSnapshot) append(rec *entry.Record, term uint64, bytes *payloadCursor, wall int64) error {
	b, err := bytes.takeUnlessLost(rec.Bytes)
	if err != nil {
		return err
	}
	p, m := a.partitions.byID[rec.Partition], a.manifests[rec.Partition]
	if p == nil || m == nil || rec.BaseOffset != p.log.End() || rec.BaseOffset+int64(rec.Count) > m.End {
		return nil
	}
	same, epoch := m.Base == p.Base, leaderEpoch(p.Base, term)
	if m.Import.Number > 0 { // an import may have raised the epoch base, so use the epoch stamped in the batch
		same = m.Home == p.Home
		if !bytes.lost {
			epoch = epochOfBatch(b)
		}
	}
	if !same || m.EpochOf(rec.BaseOffset) != epoch {
		// The manifest does not prove this batch committed: another leader wrote that offset, or it belongs to another
		// incarnation of the partition. Skipping it also skips the later ones, which no longer continue the log.
		return nil
	}
	a.partitions.touch(p)
	followHistory(p, m.History(), rec.BaseOffset+int64(rec.Count))
	if bytes.lost {
		return a.partitions.skip(rec, term, wall)
	}
	return p.log.Append(partition.Batch{Bytes: b, Wall: wall, Roll: rec.Roll})
}

// applyImport appends the batches of an unapplied import step if they continue the local log, and their offsets and
// leader epochs match the snapshot's manifest.
func (a *PendingSnapshot) applyImport(rec *entry.Record, bytes *payloadCursor, wall int64) error {
	p, x, err := a.partitions.takeImport(rec, bytes)
	m := a.manifests[rec.Partition]
	if p == nil || m == nil || m.Home != p.Home || x.From != p.log.End() || x.To > m.End || x.LogStart > m.LogStart {
		return err
	}
	end := x.LogStart
	if batch.Batches(x.batches, func(h *batch.Header, _ []byte) error {
		end = h.LastOffset() + 1
		if m.EpochOf(h.LastOffset()) != h.LeaderEpoch {
			return entry.ErrMalformed
		}
		return nil
	}) != nil || end < x.To {
		return nil
	}
	a.partitions.touch(p)
	followHistory(p, m.History(), x.To)
	return p.log.Import(x.batches, x.To, x.LogStart, x.Roll, wall)
}

// PlanReads returns the reads for the directories of the partitions that the snapshot adds, or nil if
// Partitions.TakeReads has provided them all.
func (a *PendingSnapshot) PlanReads() *DiskReads {
	s := a.partitions
	reads, missing := s.newDiskReads(), false
	for i := range a.listed {
		if p := &a.listed[i]; !s.hosts(p.ID, p.Home) {
			dir := entry.PartitionDir(p.ID, p.Home)
			reads.dirs = append(reads.dirs, dir)
			missing = missing || s.loaded.leftovers[dir] == nil
		}
	}
	if !missing {
		return nil
	}
	return reads
}
