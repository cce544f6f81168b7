package hosted

import (
	"millrace/net/wire"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/wal"
)

// Apply applies the records of a committed entry, for which NeedsDisk is false. It updates the results of the requests
// that wait for the entry, but does not complete them. The replicated state must depend only on the entry and on
// earlier entries.
func (s *Partitions) Apply(e wal.Entry, waits []Waiter) error {
	reader, err := entry.Read(e.Data)
	if err != nil {
		return err
	}
	bytes, err := s.loaded.payload(&e)
	bytes.lost = err != nil && payloadLost(&e, err)
	if bytes.lost {
		// The entry is committed, so it cannot be dropped. Its batches are applied as holes, which keeps the offsets
		// and the producer state equal to those of the other replicas. A repair then fetches the records.
		s.host.Log.Error("local replica lost records that were being written to their segments",
			"shard", s.o.ID, "entry", e.Index, "reason", err)
	} else if err != nil {
		return err
	}
	var rec entry.Record
	for i := 0; ; i++ {
		more, err := reader.Next(&rec)
		if err != nil || !more {
			return err
		}
		for len(waits) > 0 && waits[0].record < i {
			waits = waits[1:]
		}
		result := &Result{}
		if len(waits) > 0 && waits[0].record == i {
			result = &waits[0].Result
		}
		if bytes.lost && rec.Kind == entry.KindBatch {
			err = s.skip(&rec, e.Term, reader.Wall)
		} else {
			err = s.applyRecord(&e, reader.Wall, &rec, &bytes, result)
		}
		if err != nil {
			return err
		}
	}
}

// FinishApply follows some calls of Apply, once the replica has advanced its applied index. It publishes their effects,
// and resumes the staging that has waited for those entries.
func (s *Partitions) FinishApply() {
	s.Publish()
	s.resumeStaging()
	s.prepareSegments()
}

// Publish makes the applied state visible to readers in other tasks.
func (s *Partitions) Publish() {
	touched, replica := s.touched, s.replica.State()
	for i, p := range touched {
		p.touched = false
		if !p.dropped {
			p.log.Publish()
			if replica.Serving {
				p.noteEnd(replica.CommittedAt)
			}
			s.countProducers(p)
			if !p.incomplete && !p.Migration.Arriving() && p.awaitsRepair() {
				s.noteHoles(p) // the end of its last segment could not be read
			}
		}
		touched[i] = nil
	}
	s.touched = touched[:0]
	if s.machine != nil {
		s.machine.Publish()
	}
	s.publishQueues() // first, so that a partition that has arrived is never seen without its queues
	s.PublishPlaces()
}

// applyRecord applies one record of the entry e, and takes its batches from bytes.
func (s *Partitions) applyRecord(
	e *wal.Entry, wall int64, rec *entry.Record, bytes *payloadCursor, result *Result,
) error {
	switch rec.Kind {
	case entry.KindAdopt:
		return s.adopt(rec.Partition, rec.EpochBase(e.Term), e.Term)
	case entry.KindExpire, entry.KindEvict, entry.KindEvictFuture:
		s.forgetProducers(rec, wall)
		return nil
	case entry.KindQueue:
		return s.applyQueue(rec, result)
	case entry.KindState:
		return s.applyState(rec, result)
	case entry.KindRemote:
		return s.applyRemote(rec, result)
	case entry.KindImport:
		return s.applyImport(e.Index, rec, bytes, wall, result)
	case entry.KindHistory:
		return s.applyHistory(rec)
	case entry.KindLeadership: // it took effect when it entered the log
		return nil
	case entry.KindCommand:
		value, err := s.machine.Apply(e.Index, wall, rec.Body)
		result.Value = value
		return err
	}
	if rec.HasHead() {
		return s.applyMigrationRecord(e, wall, rec, bytes)
	}
	p := s.byID[rec.Partition]
	if rec.Kind == entry.KindBatch {
		b, err := bytes.take(rec.Bytes)
		if err != nil {
			return err
		}
		if p != nil && rec.BaseOffset < p.log.End() {
			// PendingSnapshot.Apply has appended this batch already, without advancing the applied index. Only one
			// batch is ever committed at an offset, so the log has the same records.
			return nil
		}
		if p != nil {
			s.touch(p)
			return p.log.Append(partition.Batch{Bytes: b, Wall: wall, Roll: rec.Roll})
		}
	}
	if p == nil { // dropped by an earlier entry
		*result = Result{Error: wire.ErrUnknownTopicOrPartition}
		return nil
	}
	s.touch(p)
	switch rec.Kind {
	case entry.KindDrop:
		s.frees(e.Index)
		s.drop(p)
		s.noteHoles(p)
	case entry.KindLogStart:
		s.frees(e.Index)
		if err := p.log.SetLogStart(min(rec.Value, p.log.End())); err != nil {
			return err
		}
		result.LogStart = p.log.View().LogStart
		s.trimQueues(p.id, result.LogStart)
		s.noteComplete(p)
	case entry.KindRoll:
		p.log.Roll()
		if s.replica.State().Leading && p.Migration.Stage == entry.Expected {
			result.Value = s.describe(p)
		}
	}
	return nil
}
