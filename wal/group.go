package wal

import (
	"fmt"

	"millrace/internal/base/crc"
	"millrace/partition/batch"
)

// write assembles the next group from relocated records, dirty shard records and the appends in w.group, updates the
// ledger, and starts the disk write. The caller has ensured that the group fits into the tail.
func (w *writer) write() error {
	g := w.nextWrite()
	w.staging = &g.staging
	header := groupHeader{
		inFlight:   uint32(len(w.pending)),
		generation: w.tail.header.generation,
		number:     w.tail.header.number,
		offset:     w.tailOffset,
		sequence:   w.lastSequence + 1,
		firstFile:  w.files[0].header.number,
	}
	b := groupBuilder{w: w, seed: header.seed()}
	w.staging.begin()
	b.putCopies()
	if err := b.putAppends(); err != nil {
		return err
	}
	header.length, header.records = w.staging.size, b.records
	g.slices = w.staging.finish(header)
	if w.tailOffset+w.staging.size > w.tail.header.size {
		return fmt.Errorf("wal: a group of %d bytes does not fit into %s at offset %d",
			w.staging.size, w.tail.name, w.tailOffset)
	}
	g.file, g.offset, g.firstFile = w.tail, w.tailOffset, header.firstFile
	g.hasCopies, g.needsMark = b.hasCopies, b.needsMark
	g.group, w.group = w.group, g.group[:0]
	w.tailOffset += w.staging.size
	w.lastSequence++
	w.needsMark = b.needsMark
	w.startWrite(g)
	return nil
}

// groupBuilder encodes the records of one group into the staging buffer and enters them in the ledger.
type groupBuilder struct {
	w       *writer
	seed    uint32
	records uint32
	// needsMark is set if the group has relocated records or an append that is not deferrable. A mark must follow such
	// a group if the log goes idle.
	needsMark bool
	hasCopies bool // the group contains relocated entries or keyed records
	// retained is set while put gets the payload of an appended entry, which the log retains until staging.fill.
	retained bool
}

// put encodes one record, whose payload is parts, and returns its location. sums is optional; see Payload.Sums.
func (b *groupBuilder) put(h recordHeader, data []byte, parts [][]byte, sums []uint32) Location {
	s := b.w.staging
	h.data, h.payloadSum = uint32(len(data)), b.seed
	for i, part := range parts {
		h.payload += uint32(len(part))
		if len(part) >= MinSummedPart && len(sums) > i {
			h.payloadSum = batch.JoinSums(h.payloadSum, sums[i], len(part))
			continue
		}
		h.payloadSum = crc.Update(h.payloadSum, part)
	}
	h.put(s.headerBuf[:], b.seed, data)
	at := s.size
	s.put(s.headerBuf[:])
	s.put(data)
	s.zero(int64(h.pad))
	for _, part := range parts {
		if b.retained {
			s.reserve(part)
		} else {
			s.put(part)
		}
	}
	s.zero(at + h.size() - s.size)
	b.records++
	return Location{
		file: b.w.tail.header.number, offset: b.w.tailOffset + at,
		data: h.data, payload: h.payload, pad: h.pad, seed: b.seed,
		table: h.table, size: h.payload,
	}
}

// putCopies stages the records that the file manager has read for relocation, skipping those that are no longer live.
// Copies must precede the group's appends, or recovery would replay an old value over its replacement.
func (b *groupBuilder) putCopies() {
	for i := range b.w.copied {
		c := &b.w.copied[i]
		// A record from queueTruncation is in the first group, so nothing can have superseded it.
		if c.kind == kindEntry || b.w.ledger.isLive(c.liveRecord) {
			b.putCopy(c)
		}
		c.release()
	}
	clear(b.w.copied)
	b.w.copied = b.w.copied[:0]
}

func (b *groupBuilder) putCopy(c *recordCopy) {
	b.needsMark, b.hasCopies = true, true
	s := b.w.ledger.shards[c.shard]
	header := c.header
	header.kind, header.data, header.payload, header.pad = c.kind, 0, 0, 0
	b.w.parts = append(b.w.parts[:0], c.payload)
	if c.kind != kindState {
		to := b.put(header, c.body, b.w.parts, nil)
		to.size = c.at.size
		b.w.inheritAge()
		if c.index > 0 { // index 0 only records a truncation, and is never live
			b.w.ledger.movedEntry(s, c.index, to)
		}
		return
	}
	to := b.put(header, c.body, b.w.parts, nil)
	b.w.ledger.wroteState(s, c.key, to)
}

// putAppends stages the shard records for all appends of the group, then each append's keyed records and entries.
func (b *groupBuilder) putAppends() error {
	w := b.w
	for i := range w.group {
		a := &w.group[i]
		b.needsMark = b.needsMark || !a.deferrable()
		w.pressureStale = w.pressureStale || a.Compact > 0 || a.Forget
		if a.Forget {
			continue
		}
		s := w.ledger.shard(a.Shard)
		dirty := w.ledger.setRecord(s, a.HardState, a.Compact)
		if a.Cut {
			w.ledger.discardEntries(s, a.Compact)
		}
		if dirty {
			w.dirty = append(w.dirty, s)
		}
	}
	b.putShardRecords()
	for i := range w.group {
		// The ledger already has the compaction points of later appends in this group. That is safe because the group
		// is recovered atomically: entries at or below those points are written but never become live.
		if err := w.ledger.checkAppend(&w.group[i]); err != nil {
			return err
		}
		b.putAppend(&w.group[i])
	}
	return nil
}

// putEntry stages an entry. External parts of its payload are left out and described by a place table instead.
func (b *groupBuilder) putEntry(h recordHeader, e *Entry) Location {
	if len(e.Payload.Places) == 0 {
		return b.put(h, e.Data, e.Payload.Parts, e.Payload.Sums)
	}
	h.table = uint32(e.Payload.tableSize())
	b.w.dataBuf = e.Payload.putTable(append(b.w.dataBuf[:0], e.Data...))
	b.w.parts = e.Payload.appendInline(b.w.parts[:0])
	at := b.put(h, b.w.dataBuf, b.w.parts, nil)
	at.size = uint32(e.Payload.Size())
	return at
}

// putShardRecords stages a shard record for each shard whose record has changed or is being relocated.
func (b *groupBuilder) putShardRecords() {
	w := b.w
	for i, s := range w.dirty {
		w.dirty[i] = nil
		if w.ledger.shards[s.id] != s {
			continue // the shard was deleted after it was queued
		}
		at := b.put(recordHeader{kind: kindShard, shard: s.id}, s.record.put(w.scratch[:]), nil, nil)
		s.record.cut = 0 // if a later shard record repeated the cut, recovery would discard newer entries
		w.ledger.wroteRecord(s, at.file)
	}
	w.dirty = w.dirty[:0]
}

// putAppend stages an append's keyed records and entries, or the deletion of its shard.
func (b *groupBuilder) putAppend(a *Append) {
	w := b.w
	if a.Forget {
		b.put(recordHeader{kind: kindForget, shard: a.Shard}, nil, nil, nil)
		w.ledger.deleteShard(a.Shard)
		return
	}
	s := w.ledger.shard(a.Shard)
	for i := range a.State {
		st := &a.State[i]
		w.dataBuf = append(w.dataBuf[:0], st.Key...)
		if st.Value == nil {
			b.put(recordHeader{kind: kindDelete, shard: a.Shard}, w.dataBuf, nil, nil)
			w.ledger.deleteState(s, st.Key)
			continue
		}
		w.parts = append(w.parts[:0], st.Value)
		at := b.put(recordHeader{kind: kindState, shard: a.Shard}, w.dataBuf, w.parts, nil)
		w.ledger.wroteState(s, st.Key, at)
	}
	b.retained = true
	for i := range a.Entries {
		e := &a.Entries[i]
		h := recordHeader{kind: kindEntry, entryType: e.Type, shard: a.Shard, index: e.Index, term: e.Term}
		e.At = b.putEntry(h, e)
		w.ledger.wroteEntry(s, e.Index, e.At)
	}
	b.retained = false
	clear(w.parts)
}
