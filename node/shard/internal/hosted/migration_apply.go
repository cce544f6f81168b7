package hosted

import (
	"fmt"

	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/wal"
)

// applyMigrationRecord applies a migration record with its payload, and updates the tracking of incomplete partitions.
func (s *Partitions) applyMigrationRecord(e *wal.Entry, wall int64, rec *entry.Record, bytes *payloadCursor) error {
	var b []byte
	if rec.HasPayload() {
		var err error
		if b, err = bytes.take(rec.Bytes); err != nil {
			return err
		}
	}
	previous := s.byID[rec.Partition]
	if err := s.applyMigration(rec, b, wall); err != nil {
		return err
	}
	if rec.Kind == entry.KindSeal {
		s.endSeals(1)
	}
	current := s.byID[rec.Partition]
	switch {
	case current == nil && previous != nil:
		s.frees(e.Index)
		s.noteHoles(previous)
	case current != nil && rec.Kind != entry.KindCopy:
		if rec.Kind == entry.KindSettle && current.Migration.Stage == entry.Open {
			current.settledAt = s.host.Clock.Now()
		}
		if current.Migration.Stage != entry.Sealed {
			current.sealedAt = 0
		} else if current.sealedAt == 0 {
			current.sealedAt = s.host.Clock.Now()
			s.updatePlace(current)
		}
		s.noteHoles(current)
	}
	return nil
}

// applyMigration applies a migration record to the replicated state. It is deterministic.
func (s *Partitions) applyMigration(rec *entry.Record, b []byte, wall int64) error {
	p := s.byID[rec.Partition]
	switch rec.Kind {
	case entry.KindPrepare:
		return s.prepare(rec, p)
	case entry.KindState:
		return s.applyState(rec, new(Result))
	case entry.KindCopy:
		if p == nil || p.Migration != (entry.Passage{Stage: entry.Incoming, Number: rec.Number}) {
			return nil
		}
		return s.copy(p, b, wall)
	}
	if p == nil {
		return nil
	}
	to, applies := p.Migration.After(rec)
	switch {
	case !applies:
		return nil
	case rec.Kind == entry.KindLeave:
		s.drop(p)
		return nil
	case rec.Kind == entry.KindSettle:
		p.Base = int32(rec.Value)
	}
	s.setStage(p, to)
	return nil
}

// setStage changes the stage of a partition. It leaves hostedPartition.sealing to endSeals, because a seal may follow
// in the log.
func (s *Partitions) setStage(p *hostedPartition, to entry.Passage) {
	p.Migration = to
	place, _ := s.directory.Get(p.id)
	place.Traffic.Limit.Set(0, 0)
	s.touch(p)
	s.updatePlace(p)
}

// prepare applies a prepare record: it creates or updates an incoming partition from the source shard's manifest. An
// existing partition is left unchanged if it is not Incoming in the same move, or if its log start or end would
// decrease.
func (s *Partitions) prepare(rec *entry.Record, p *hostedPartition) error {
	m, err := partition.DecodeManifest(rec.Body)
	if err != nil {
		return err
	}
	if m.ID != rec.Partition {
		return fmt.Errorf("%w: the manifest of %v for %v", entry.ErrMalformed, m.ID, rec.Partition)
	}
	to := entry.Prepared(rec)
	switch {
	case p == nil:
		log, err := partition.Install(s.o.Partitions, s.leftovers(m.ID, rec.Number), m)
		if err != nil {
			return err
		}
		p = &hostedPartition{id: m.ID, log: log, Home: rec.Number, Migration: to}
		s.add(p)
		s.touch(p)
		s.queues.set(p.id, m.Queues)
		return nil
	case p.Migration != entry.Passage{Stage: entry.Incoming, Number: rec.Number},
		m.End < p.log.End(), m.LogStart < p.log.View().LogStart:
		return nil // a stale or repeated prepare
	}
	if err := p.log.Install(m, true); err != nil {
		return err
	}
	if m.HasState() {
		s.queues.set(p.id, m.Queues)
	}
	s.setStage(p, to)
	return nil
}

// copy appends migrated batches unchanged. It skips those that the log already has, and stops at a gap.
func (s *Partitions) copy(p *hostedPartition, b []byte, wall int64) error {
	s.touch(p)
	for len(b) > 0 {
		h, err := batch.Parse(b)
		if err != nil {
			return err
		}
		if h.Size() > len(b) {
			return fmt.Errorf("%w: truncated batch of %d bytes", entry.ErrMalformed, h.Size())
		}
		if h.BaseOffset > p.log.End() {
			return nil
		}
		if h.BaseOffset == p.log.End() { // earlier batches are already present; see PendingSnapshot.Apply
			if err := p.log.Import(b[:h.Size()], 0, 0, false, wall); err != nil {
				return err
			}
		}
		b = b[h.Size():]
	}
	return nil
}
