package wal

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"
)

// DroppedTailKey is the key of the record by which Open marks a shard that may have lost its last appends. A torn
// write was never acknowledged, but recovery cannot tell it from a corrupt one that was. Only the shard deletes the
// record. ParseDroppedTail decodes its value.
const DroppedTailKey = "dropped-tail"

// LogEnd identifies the last entry of a shard's log.
type LogEnd struct{ Term, Index uint64 }

// UnknownEnd is the end of a log whose dropped writes cannot be read. No log reaches it.
var UnknownEnd = LogEnd{math.MaxUint64, math.MaxUint64}

// Reaches reports whether a log with this end is at least as recent as the other, as a Raft election compares them.
func (e LogEnd) Reaches(other LogEnd) bool {
	return cmp.Or(cmp.Compare(e.Term, other.Term), cmp.Compare(e.Index, other.Index)) >= 0
}

func (e LogEnd) later(other LogEnd) LogEnd {
	if e.Reaches(other) {
		return e
	}
	return other
}

// ParseDroppedTail returns the latest end that the log of a shard with this mark may have had.
func ParseDroppedTail(value []byte) LogEnd {
	if len(value) != 16 {
		return UnknownEnd
	}
	return LogEnd{binary.LittleEndian.Uint64(value), binary.LittleEndian.Uint64(value[8:])}
}

// markValue is the inverse of ParseDroppedTail.
func (e LogEnd) markValue() []byte {
	if e == UnknownEnd {
		return []byte{}
	}
	return binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, e.Term), e.Index)
}

// droppedWrites is what recovery knows of the writes that it has dropped.
type droppedWrites struct {
	// group is set if a group with records was dropped, and unreadable if a header of one does not verify.
	group, unreadable bool
	// ends has the latest dropped end of each shard that the verified headers name.
	ends map[uint64]LogEnd
}

func (d *droppedWrites) note(shard uint64, end LogEnd) {
	if d.ends == nil {
		d.ends = map[uint64]LogEnd{}
	}
	d.ends[shard] = d.ends[shard].later(end)
}

// resemblesGroup reports whether the block at offset begins a group with records, valid or not. The generation and the
// position each identify one, so that corruption of either leaves the other.
func (s *scanner) resemblesGroup(offset int64) (bool, error) {
	if offset+groupHeaderBytes > s.header.size {
		return false, nil
	}
	b, err := s.readRange(offset, groupHeaderBytes)
	if err != nil {
		return false, err
	}
	le := binary.LittleEndian
	sameGeneration := le.Uint64(b[8:]) == s.header.generation
	samePosition := le.Uint64(b[16:]) == s.header.number && le.Uint64(b[24:]) == uint64(offset)
	isMark := le.Uint32(b[4:]) == 0 && le.Uint64(b[48:]) == groupHeaderBytes
	return (sameGeneration || samePosition) && !isMark, nil
}

// findDroppedGroup notes whether a tail, which findProof has just searched, has the remains of groups with records.
func (r *logScan) findDroppedGroup(tail unreadTail) error {
	found, err := r.scanner.resemblesGroup(tail.offset)
	if err != nil || (!found && r.scanner.passedGroup == 0) {
		return err
	}
	verified, err := r.readDroppedHeaders(tail.offset)
	if err != nil {
		return err
	}
	r.dropped.group, r.dropped.unreadable = true, r.dropped.unreadable || !verified
	r.w.host.Log.Warn("dropped a torn or corrupt write at the end of the WAL",
		"file", tail.file.name, "offset", tail.offset, "headers intact", verified)
	if r.w.o.MarksDroppedTail != nil && r.lastFile != nil {
		// The file is the only evidence until the marks are durable, so it must not become a spare yet. Without live
		// records, it is freed together with its predecessor.
		r.empty = slices.DeleteFunc(r.empty, func(number uint64) bool { return number == tail.file.header.number })
	}
	return nil
}

// readDroppedHeaders notes what the groups from offset on had. It reports whether all their headers verify, and no
// remains of another group follow.
func (r *logScan) readDroppedHeaders(offset int64) (bool, error) {
	for sequence := r.sequence + 1; ; sequence++ {
		g, ok, err := r.scanner.groupAt(offset)
		if err != nil {
			return false, err
		}
		if !ok {
			remains, err := r.scanner.resemblesGroup(offset)
			return !remains && r.scanner.passedGroup < offset, err
		}
		if ok, err = r.scanner.read(g, verifyHeaders); err != nil || !ok || g.sequence != sequence {
			return false, err
		}
		for i := range r.scanner.records {
			r.noteDropped(&r.scanner.records[i])
		}
		offset += roundUp(g.length)
	}
}

// noteDropped notes a dropped record on which another replica may rely: an entry, a vote or a snapshot.
func (r *logScan) noteDropped(rec *scannedRecord) {
	kept := r.shards[rec.shard]
	if kept == nil {
		return
	}
	switch rec.kind {
	case kindEntry:
		r.dropped.note(rec.shard, LogEnd{rec.term, rec.index})
	case kindShard:
		record, ok := parseShardRecord(rec.body)
		voted := record.hard.Term != kept.record.hard.Term || record.hard.Vote != kept.record.hard.Vote
		if !ok {
			r.dropped.note(rec.shard, UnknownEnd)
		} else if voted || record.cut > 0 || record.compact > kept.lastIndex() {
			// A candidate with an entry of that term asks for a vote in a later one. A snapshot ends at the compaction
			// point, in that term or an earlier one.
			r.dropped.note(rec.shard, LogEnd{record.hard.Term, record.compact})
		}
	}
}

// droppedEnd returns the latest end that a shard's log may have had, or false if the shard has lost nothing.
func (r *logScan) droppedEnd(shard uint64) (LogEnd, bool) {
	end, named := r.dropped.ends[shard]
	switch {
	case r.dropped.unreadable:
		return UnknownEnd, true
	case r.w.o.NarrowsDroppedTail:
		return end, named
	}
	return UnknownEnd, named || r.dropped.group
}

// markDroppedTails adds the record DroppedTailKey to the shards that may have lost appends. The records are written in
// the first group, because that group hides the dropped ones from later recoveries.
func (w *writer) markDroppedTails(scan *logScan, shards []RecoveredShard) {
	if w.o.MarksDroppedTail == nil {
		return
	}
	for i := range shards {
		s := &shards[i]
		end, affected := scan.droppedEnd(s.ID)
		if !affected || !w.o.MarksDroppedTail(*s) {
			continue
		}
		at, marked := slices.BinarySearchFunc(s.State, DroppedTailKey, func(a State, key string) int {
			return strings.Compare(a.Key, key)
		})
		if !marked {
			s.State = slices.Insert(s.State, at, State{Key: DroppedTailKey})
		} else if ParseDroppedTail(s.State[at].Value).Reaches(end) {
			continue
		}
		s.State[at].Value = end.markValue()
		w.backlog = append(w.backlog, Append{Shard: s.ID, State: []State{s.State[at]}})
	}
	w.indivisible = len(w.backlog)
}
