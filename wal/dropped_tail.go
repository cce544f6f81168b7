package wal

import (
	"encoding/binary"
	"slices"
	"strings"
)

// DroppedTailKey is the key of the empty record by which Open marks a shard that may have lost its last appends. A torn
// write was never acknowledged, but recovery cannot tell it from a corrupt one that was. Only the shard deletes the
// record.
const DroppedTailKey = "dropped-tail"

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

// findDroppedGroup notes whether a tail, which findProof has just searched, has the remains of a group with records.
func (r *logScan) findDroppedGroup(tail unreadTail) error {
	if r.w.o.MarksDroppedTail == nil || r.droppedGroup || r.lastFile == nil {
		return nil
	}
	found, err := r.scanner.resemblesGroup(tail.offset)
	if err != nil {
		return err
	}
	r.droppedGroup = found || r.scanner.passedGroup
	if r.droppedGroup {
		// The file is the only evidence until the marks are durable, so it must not become a spare yet. Without live
		// records, it is freed together with its predecessor.
		r.empty = slices.DeleteFunc(r.empty, func(number uint64) bool { return number == tail.file.header.number })
	}
	return nil
}

// markDroppedTails adds the record DroppedTailKey to the shards that may have lost appends. The records are written in
// the first group, because that group hides the dropped ones from later recoveries.
func (w *writer) markDroppedTails(scan *logScan, shards []RecoveredShard) {
	if w.o.MarksDroppedTail == nil {
		return
	}
	mark := State{Key: DroppedTailKey, Value: []byte{}}
	for i := range shards {
		s := &shards[i]
		// An invalid group does not show reliably whose records it had.
		affected := scan.droppedGroup || slices.Contains(scan.truncated, s.ID)
		at, marked := slices.BinarySearchFunc(s.State, mark, func(a, b State) int { return strings.Compare(a.Key, b.Key) })
		if affected && !marked && w.o.MarksDroppedTail(*s) {
			s.State = slices.Insert(s.State, at, mark)
			w.backlog = append(w.backlog, Append{Shard: s.ID, State: []State{mark}})
		}
	}
	w.indivisible = len(w.backlog)
}
