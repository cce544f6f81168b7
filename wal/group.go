package wal

import (
	"fmt"

	"millrace/node/crc"
	"millrace/partition/batch"
)

// write puts the group together, shard records first, and sends it on its way to the disk.
func (w *writer) write() error {
	f := w.nextWrite()
	w.staging = &f.staging
	header := groupHeader{
		open:       uint32(len(w.pending)),
		generation: w.tail.header.generation,
		number:     w.tail.header.number,
		offset:     w.used,
		sequence:   w.written + 1,
		first:      w.open[0].header.number,
	}
	p := putter{w: w, seed: header.seed()}
	w.staging.begin()
	p.copies()
	if err := p.appends(); err != nil {
		return err
	}
	header.length, header.records = w.staging.size, p.records
	f.slices = w.staging.finish(header)
	if w.used+w.staging.size > w.tail.header.size {
		return fmt.Errorf("wal: a group of %d bytes does not fit into %s at offset %d", w.staging.size, w.tail.name, w.used)
	}
	f.file, f.offset, f.first = w.tail, w.used, header.first
	f.copies, f.matters = p.copied, p.matters
	f.group, w.group = w.group, f.group[:0]
	w.used += w.staging.size
	w.written++
	w.unmarked = p.matters
	w.startWrite(f)
	return nil
}

// putter puts records into the group that is being staged, and into the ledger.
type putter struct {
	w       *writer
	seed    uint32
	records uint32
	matters bool // somebody relies on the group
	copied  bool // records of an older file are in it
}

// put stages one record; sums are as in Payload.
func (p *putter) put(h recordHeader, data []byte, parts [][]byte, sums []uint32) Location {
	s := p.w.staging
	h.data, h.payloadSum = uint32(len(data)), p.seed
	for i, part := range parts {
		h.payload += uint32(len(part))
		if len(part) >= SumFrom && len(sums) > i {
			h.payloadSum = batch.JoinSums(h.payloadSum, sums[i], len(part))
			continue
		}
		h.payloadSum = crc.Update(h.payloadSum, part)
	}
	h.put(s.head[:], p.seed, data)
	at := s.size
	s.put(s.head[:])
	s.put(data)
	s.zero(int64(h.pad))
	for _, part := range parts {
		s.put(part)
	}
	s.zero(at + h.size() - s.size)
	p.records++
	return Location{
		file: p.w.tail.header.number, offset: p.w.used + at, data: h.data, payload: h.payload, pad: h.pad, seed: p.seed,
		table: h.table, size: h.payload,
	}
}

// copies puts the records that were read from the oldest file and still live. They come before everything that might
// replace them.
func (p *putter) copies() {
	for i := range p.w.copied {
		c := &p.w.copied[i]
		if p.w.ledger.alive(c.moving) {
			p.copy(c)
		}
		c.release()
	}
	clear(p.w.copied)
	p.w.copied = p.w.copied[:0]
}

func (p *putter) copy(c *copied) {
	p.matters, p.copied = true, true
	s := p.w.ledger.shards[c.shard]
	header := c.header
	header.kind, header.data, header.payload, header.pad = c.kind, 0, 0, 0
	p.w.parts = append(p.w.parts[:0], c.payload)
	if c.kind == kindCopy {
		to := p.put(header, c.body, p.w.parts, nil)
		to.size = c.at.size
		p.w.ledger.movedEntry(s, c.index, to)
		return
	}
	to := p.put(header, c.body, p.w.parts, nil)
	p.w.ledger.wroteState(s, c.key, to)
}

// appends puts the shard records of all appends, then the rest of each.
func (p *putter) appends() error {
	w := p.w
	for i := range w.group {
		a := &w.group[i]
		p.matters = p.matters || !a.bare()
		w.changed = w.changed || a.Compact > 0 || a.Forget
		if a.Forget {
			continue
		}
		s := w.ledger.shard(a.Shard)
		dirty := w.ledger.setRecord(s, a.HardState, a.Compact)
		if a.Cut {
			w.ledger.cut(s, a.Compact)
		}
		if dirty {
			w.dirty = append(w.dirty, s)
		}
	}
	p.shardRecords()
	for i := range w.group {
		// Appends of the group's later members may have moved the compaction point already, which is no harm: what is
		// below it then is only not kept.
		if err := w.ledger.check(&w.group[i]); err != nil {
			return err
		}
		p.append(&w.group[i])
	}
	w.releaseGroup()
	return nil
}

// entry puts an entry, without the parts of its payload that lie elsewhere.
func (p *putter) entry(h recordHeader, e *Entry) Location {
	if len(e.Payload.Places) == 0 {
		return p.put(h, e.Data, e.Payload.Parts, e.Payload.Sums)
	}
	h.table = uint32(e.Payload.tableSize())
	p.w.key = e.Payload.putTable(append(p.w.key[:0], e.Data...))
	p.w.parts = e.Payload.rest(p.w.parts[:0])
	at := p.put(h, p.w.key, p.w.parts, nil)
	at.size = uint32(e.Payload.Size())
	return at
}

// shardRecords puts the hard state and the compaction point of each shard for which they have changed or must move.
func (p *putter) shardRecords() {
	w := p.w
	for i, s := range w.dirty {
		w.dirty[i] = nil
		if w.ledger.shards[s.id] != s {
			continue // forgotten
		}
		at := p.put(recordHeader{kind: kindShard, shard: s.id}, s.record.put(w.scratch[:]), nil, nil)
		s.record.cut = 0 // later records must not void what comes behind this one
		w.ledger.wroteRecord(s, at.file)
	}
	w.dirty = w.dirty[:0]
}

// append puts an append's keyed records and entries.
func (p *putter) append(a *Append) {
	w := p.w
	if a.Forget {
		p.put(recordHeader{kind: kindForget, shard: a.Shard}, nil, nil, nil)
		w.ledger.forget(a.Shard)
		return
	}
	s := w.ledger.shard(a.Shard)
	for i := range a.State {
		st := &a.State[i]
		w.key = append(w.key[:0], st.Key...)
		if st.Value == nil {
			p.put(recordHeader{kind: kindDelete, shard: a.Shard}, w.key, nil, nil)
			w.ledger.endState(s, st.Key)
			continue
		}
		w.parts = append(w.parts[:0], st.Value)
		at := p.put(recordHeader{kind: kindState, shard: a.Shard}, w.key, w.parts, nil)
		w.ledger.wroteState(s, st.Key, at)
	}
	for i := range a.Entries {
		e := &a.Entries[i]
		h := recordHeader{kind: kindEntry, entryType: e.Type, shard: a.Shard, index: e.Index, term: e.Term}
		e.At = p.entry(h, e)
		w.ledger.wroteEntry(s, e.Index, e.At)
	}
	clear(w.parts)
}
