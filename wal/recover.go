package wal

import (
	"fmt"
	"maps"
	"slices"
)

// recovery rebuilds the state of all shards by replaying groups in log order. It does no I/O.
type recovery struct {
	shards    map[uint64]*shardRecovery
	sequence  uint64 // sequence number of the last replayed group; 0 if there is none
	firstFile uint64 // number of the oldest file that the last replayed group needs
	// deleted is Options.OnDeleted, or nil.
	deleted func(key string)
}

// shardRecovery is the state of one shard during replay.
type shardRecovery struct {
	record     shardRecord
	recordFile uint64           // number of the file with the latest shard record
	entries    []Entry          // in ascending order, with contiguous indexes
	copies     map[uint64]Entry // relocated entries whose originals were not replayed, by index
	states     map[string]scannedRecord
	sorted     []State // cached result of sortedStates; reset to nil when states changes
}

func newRecovery() *recovery { return &recovery{shards: map[uint64]*shardRecovery{}} }

// ids returns the shard IDs in ascending order.
func (r *recovery) ids() []uint64 { return slices.Sorted(maps.Keys(r.shards)) }

// follows reports whether g has the next sequence number. The first group to be replayed may have any.
func (r *recovery) follows(g groupHeader) bool {
	return r.sequence == 0 || g.sequence == r.sequence+1
}

// add replays the records of a valid group.
func (r *recovery) add(g groupHeader, records []scannedRecord) error {
	for i := range records {
		if err := r.applyRecord(&records[i]); err != nil {
			return fmt.Errorf("%w (group %d)", err, g.sequence)
		}
	}
	r.sequence, r.firstFile = g.sequence, g.firstFile
	return nil
}

func (r *recovery) applyRecord(rec *scannedRecord) error {
	if rec.kind == kindForget {
		if s := r.shards[rec.shard]; s != nil {
			for _, key := range slices.Sorted(maps.Keys(s.states)) {
				r.noteDeleted(key)
			}
		}
		delete(r.shards, rec.shard)
		return nil
	}
	s := r.shards[rec.shard]
	if s == nil {
		s = &shardRecovery{states: map[string]scannedRecord{}, copies: map[uint64]Entry{}}
		r.shards[rec.shard] = s
	}
	switch rec.kind {
	case kindShard:
		record, ok := parseShardRecord(rec.body)
		if !ok {
			return fmt.Errorf("%w: shard %d has a hard state of %d bytes", ErrCorrupt, rec.shard, len(rec.body))
		}
		// The compaction point never moves back, because the files of the entries before it may be gone.
		record.compact = max(record.compact, s.record.compact)
		s.record, s.recordFile = record, rec.at.file
		s.compact(record.compact)
		if record.cut > 0 {
			// The shard has installed a snapshot, which replaces its whole log. Entries after the snapshot's index go
			// too: they may continue a log that conflicts with the snapshot.
			s.entries, s.copies, s.record.cut = nil, map[uint64]Entry{}, 0
		}
	case kindEntry, kindCopy:
		e := Entry{
			Index: rec.index, Term: rec.term, Type: rec.entryType,
			Data: rec.body, Payload: Payload{Places: rec.places}, At: rec.at,
		}
		if rec.kind == kindCopy {
			s.addCopy(e)
		} else if !s.append(e) {
			return fmt.Errorf("%w: shard %d has entry %d, and none before it since entry %d",
				ErrCorrupt, rec.shard, e.Index, s.lastIndex())
		}
	case kindState:
		s.states[string(rec.body)], s.sorted = *rec, nil
	case kindDelete:
		r.noteDeleted(string(rec.body))
		delete(s.states, string(rec.body))
		s.sorted = nil
	default:
		return fmt.Errorf("%w: it has records of kind %d, which this release does not support", ErrForeign, rec.kind)
	}
	return nil
}

func (r *recovery) noteDeleted(key string) {
	if r.deleted != nil {
		r.deleted(key)
	}
}

func (s *shardRecovery) lastIndex() uint64 {
	if n := len(s.entries); n > 0 {
		return s.entries[n-1].Index
	}
	return s.record.compact
}

// compact drops the entries and relocated copies with index <= to.
func (s *shardRecovery) compact(to uint64) {
	n := 0
	for n < len(s.entries) && s.entries[n].Index <= to {
		n++
	}
	s.entries = s.entries[n:]
	maps.DeleteFunc(s.copies, func(index uint64, _ Entry) bool { return index <= to })
}

// append replays an entry, which supersedes all entries with the same or a higher index. It returns false if the entry
// leaves a gap after the previous one. The first entry may have any index, because its predecessors may have been
// relocated and then appear later in the log.
func (s *shardRecovery) append(e Entry) bool {
	if n := len(s.entries); n > 0 && e.Index <= s.entries[n-1].Index {
		keep := 0
		if first := s.entries[0].Index; e.Index > first {
			keep = int(e.Index - first)
		}
		clear(s.entries[keep:])
		s.entries = s.entries[:keep]
	}
	if len(s.copies) > 0 {
		maps.DeleteFunc(s.copies, func(index uint64, _ Entry) bool { return index >= e.Index })
	}
	if e.Index <= s.record.compact {
		// A checkpoint covers this entry, so it is not kept. It has still superseded the entries above, as it did when
		// it was written.
		return true
	}
	if n := len(s.entries); n > 0 && e.Index != s.entries[n-1].Index+1 {
		return false
	}
	s.entries = append(s.entries, e)
	return true
}

// addCopy replays a relocated entry. It replaces the original if that was replayed too, and is otherwise set aside for
// mergeCopies. Unlike append, it leaves entries with higher indexes alone.
func (s *shardRecovery) addCopy(e Entry) {
	if e.Index <= s.record.compact {
		return
	}
	if n := len(s.entries); n > 0 && e.Index >= s.entries[0].Index && e.Index <= s.entries[n-1].Index {
		s.entries[e.Index-s.entries[0].Index] = e
		return
	}
	s.copies[e.Index] = e
}

// mergeCopies prepends the relocated entries in s.copies to s.entries. It returns ErrCorrupt unless the resulting
// indexes are contiguous and start right after the compaction point.
func (s *shardRecovery) mergeCopies(id uint64) error {
	next := s.record.compact + 1
	if len(s.copies) > 0 {
		front := make([]Entry, 0, len(s.copies)+len(s.entries))
		for _, index := range slices.Sorted(maps.Keys(s.copies)) {
			if len(s.entries) > 0 && index >= s.entries[0].Index {
				return fmt.Errorf("%w: shard %d: copied entry %d is beyond the end of the log", ErrCorrupt, id, index)
			}
			front = append(front, s.copies[index])
		}
		s.entries, s.copies = append(front, s.entries...), nil
	}
	for i := range s.entries {
		if s.entries[i].Index != next {
			return fmt.Errorf("%w: shard %d: entry %d is missing", ErrCorrupt, id, next)
		}
		next++
	}
	return nil
}

// finish returns the recovered shards, sorted by ID, and enters their live records in l, which must already track all
// files.
func (r *recovery) finish(l *ledger) ([]RecoveredShard, error) {
	var all []RecoveredShard
	for _, id := range r.ids() {
		s := r.shards[id]
		if err := s.mergeCopies(id); err != nil {
			return nil, err
		}
		out := RecoveredShard{ID: id, HardState: s.record.hard, Compact: s.record.compact, Entries: s.entries}
		kept := l.shard(id)
		kept.record, kept.base = s.record, s.record.compact+1
		if s.recordFile != 0 {
			l.wroteRecord(kept, s.recordFile)
		}
		for i := range s.entries {
			l.wroteEntry(kept, s.entries[i].Index, s.entries[i].At)
		}
		for _, key := range slices.Sorted(maps.Keys(s.states)) {
			rec := s.states[key]
			value := rec.value
			if value == nil {
				value = []byte{}
			}
			out.State = append(out.State, State{key, value})
			l.wroteState(kept, key, rec.at)
		}
		all = append(all, out)
	}
	return all, nil
}
