package partition

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// CheckInvariants recomputes the log's derived state and verifies the order of its offsets, segments and index entries.
// It does no I/O, modifies nothing and never yields, so it does not affect a simulator trace. Its cost is linear in the
// size of the in-memory state. Only the owner calls it.
//
// It returns nil for a log that is closed, dropped, or was left half updated by a failed write.
func (l *Log) CheckInvariants() error {
	if l.closed || l.dropped || l.tail.failed {
		return nil
	}
	err := errors.Join(l.checkOffsets(), l.checkSegments(), l.checkFills(), l.checkFiles(), l.checkTail(),
		l.checkTransactions(), l.producers.checkInvariants())
	if err != nil {
		return fmt.Errorf("partition %v violates an invariant: %w", l.id, err)
	}
	return nil
}

// assertInvariants panics on a violated invariant, if the host has enabled the checks. It must not be deferred: a
// simulated crash unwinds a task in the middle of a step.
func (l *Log) assertInvariants() {
	if l.shared.checksInvariants {
		l.mustHoldInvariants()
	}
}

// mustHoldInvariants is separate so that the compiler inlines assertInvariants.
func (l *Log) mustHoldInvariants() {
	if err := l.CheckInvariants(); err != nil {
		panic(err)
	}
}

func (p filePosition) after(other filePosition) bool {
	return p.base > other.base || (p.base == other.base && p.bytes > other.bytes)
}

func (l *Log) checkOffsets() error {
	stable, view := l.lastStable(), l.view.Peek()
	current := filePosition{l.info.Base, l.info.Bytes}
	switch {
	case l.logStart < 0 || l.logStart > stable || stable > l.end:
		return fmt.Errorf("want 0 <= log start %d <= last stable offset %d <= end %d", l.logStart, stable, l.end)
	case l.info.End != l.end:
		return fmt.Errorf("the active segment ends at %d, want the log end %d", l.info.End, l.end)
	case view.LogStart > l.logStart || view.End > l.end:
		return fmt.Errorf("the view [%d, %d) is ahead of the log [%d, %d)", view.LogStart, view.End, l.logStart, l.end)
	case l.durableEnd.after(l.pendingEnd) || l.pendingEnd.after(current):
		return fmt.Errorf("want durable position %v <= pending %v <= current %v", l.durableEnd, l.pendingEnd, current)
	}
	for i, e := range l.epochs {
		ascending := i == 0 || (l.epochs[i-1].Epoch < e.Epoch && l.epochs[i-1].Start <= e.Start)
		if !ascending || e.Start > l.end {
			return fmt.Errorf("got leader epochs %v, want them ascending up to the end %d", l.epochs, l.end)
		}
	}
	for i, m := range l.marks {
		ascending := i == 0 || (l.marks[i-1].Offset <= m.Offset && l.marks[i-1].Horizon <= m.Horizon)
		if !ascending || m.Offset > l.end {
			return fmt.Errorf("got compaction marks %v, want them ascending up to the end %d", l.marks, l.end)
		}
	}
	return nil
}

// checkSegments verifies the rolled and active segments, and recomputes the totals that setRolled caches.
func (l *Log) checkSegments() error {
	var bytes, previousEnd int64
	maxTimestamp, hasHoles, withEntries := int64(-1), false, 0
	for i, r := range l.rolled {
		if err := r.checkInvariants(previousEnd); err != nil {
			return err
		}
		bytes += r.info.Bytes
		maxTimestamp = max(maxTimestamp, r.info.MaxTimestamp)
		hasHoles = hasHoles || (i > 0 && r.info.Base > previousEnd)
		previousEnd = r.info.End
		if r.hasEntries() {
			withEntries++
		}
	}
	if l.rolledWithEntries != withEntries {
		return fmt.Errorf("got a count of %d segments with index entries, want %d", l.rolledWithEntries, withEntries)
	}
	describes := func(s SegmentInfo, r *rolledSegment) bool { return s == r.info }
	if kept := l.described.rolled; len(kept) > 0 && !slices.EqualFunc(kept, l.rolled, describes) {
		return fmt.Errorf("got the segments %+v for the next checkpoint, want %+v", kept, l.segments()[:len(l.rolled)])
	}
	if l.rolledBytes != bytes || l.rolledMaxTimestamp != maxTimestamp || l.hasHoles != hasHoles {
		return fmt.Errorf("got cached totals of %d bytes, timestamp %d and holes %t, want %d, %d and %t",
			l.rolledBytes, l.rolledMaxTimestamp, l.hasHoles, bytes, maxTimestamp, hasHoles)
	}
	if l.flushedEntries < l.entriesFrom || l.flushedEntries > l.info.Entries {
		return fmt.Errorf("got %d flushed index entries, want %d to %d", l.flushedEntries, l.entriesFrom, l.info.Entries)
	}
	active := rolledSegment{seg: l.active, info: l.info, entries: l.entries, entriesFrom: l.entriesFrom, aborted: l.aborted}
	return active.checkInvariants(previousEnd)
}

// checkInvariants verifies one segment, whose predecessor ends at the offset previousEnd.
func (r *rolledSegment) checkInvariants(previousEnd int64) error {
	name := r.seg.name
	switch entries := r.entriesFrom + int64(len(r.entries)); {
	case !r.info.valid() || r.info.Base != r.seg.base || r.info.Generation != r.seg.generation:
		return fmt.Errorf("segment %s has the invalid description %+v", name, r.info)
	case r.info.Base < previousEnd:
		return fmt.Errorf("segment %s overlaps its predecessor, which ends at %d", name, previousEnd)
	case entries != r.info.Entries:
		return fmt.Errorf("segment %s has %d index entries, want %d", name, entries, r.info.Entries)
	}
	last := indexEntry{maxTimestampBefore: -1}
	for _, e := range r.entries {
		ascending := e.rel > last.rel && e.pos > last.pos && e.maxTimestampBefore >= last.maxTimestampBefore
		inside := r.info.Base+int64(e.rel) < r.info.End && int64(e.pos) < r.info.Bytes
		if !ascending || !inside {
			return fmt.Errorf("segment %s: index entry %+v after %+v is out of order or range", name, e, last)
		}
		last = e
	}
	if len(r.entries) > 0 && int64(last.pos) != r.info.Indexed {
		return fmt.Errorf("segment %s: the last indexed position is %d, want %d", name, last.pos, r.info.Indexed)
	}
	minMarker := r.info.Base
	for _, a := range r.aborted {
		if a.First >= a.Marker || a.Marker < minMarker || a.Marker >= r.info.End {
			return fmt.Errorf("segment %s: aborted transaction %+v is out of order or range", name, a)
		}
		minMarker = a.Marker + 1
	}
	return nil
}

// checkFills verifies that the segments will still be valid and disjoint once the pending fills are committed.
func (l *Log) checkFills() error {
	if len(l.fills) == 0 {
		return nil
	}
	previousEnd := int64(0)
	for _, s := range l.plannedSegments(false) {
		if !s.valid() || s.Base < previousEnd || s.End > l.end {
			return fmt.Errorf("with the pending fills, segment %+v is invalid or outside [%d, %d)", s, previousEnd, l.end)
		}
		previousEnd = s.End
	}
	return nil
}

// checkFiles verifies that no file in use can be deleted or overwritten through another segment with the same name.
func (l *Log) checkFiles() error {
	all := slices.Concat(l.awaitingDurable, l.awaitingCheckpoint, l.files())
	byName := func(a, b *segment) int {
		return cmp.Or(cmp.Compare(a.base, b.base), cmp.Compare(a.generation, b.generation))
	}
	slices.SortFunc(all, byName)
	nextGeneration := l.generations.Peek()
	for i, g := range all {
		switch {
		case i > 0 && byName(all[i-1], g) == 0:
			return fmt.Errorf("file %s is listed twice", g.name)
		case g.deleteOnRelease:
			return fmt.Errorf("file %s is marked for deletion before a checkpoint has released it", g.name)
		case g.generation >= nextGeneration:
			return fmt.Errorf("file %s is not below the next generation %d", g.name, nextGeneration)
		}
	}
	return nil
}

func (l *Log) checkTail() error {
	t := &l.tail
	want := l.info.Bytes
	for _, b := range t.stage.batches {
		want += int64(b.size)
	}
	if t.pos != want || t.flushed > t.pos {
		return fmt.Errorf("want flushed position %d <= write position %d == appended and staged bytes %d",
			t.flushed, t.pos, want)
	}
	if c := t.chunk; c != nil {
		isLast := c.seg == l.active && len(t.chunks) > 0 && t.chunks[len(t.chunks)-1] == c
		inRange := t.written == blockFloor(t.written) && t.written <= t.used && t.used <= len(c.mem)
		if !isLast || !inRange || c.at+int64(t.used) != t.pos {
			return fmt.Errorf("the current chunk (%s at %d, %d bytes written, %d used) does not end the log at %d",
				c.seg.name, c.at, t.written, t.used, t.pos)
		}
	}
	if b := t.last; b != nil && (t.chunk != nil || b.seg != l.active || b.end != t.pos) {
		return fmt.Errorf("the kept block (%s up to %d) does not end the log at %d", b.seg.name, b.end, t.pos)
	}
	previous := filePosition{base: -1}
	for _, c := range t.chunks {
		start := filePosition{c.seg.base, c.at}
		if !start.after(previous) || c.at != blockFloor(c.at) {
			return fmt.Errorf("the chunk at %v after %v is out of order or unaligned", start, previous)
		}
		previous = start
	}
	return nil
}

// checkTransactions compares l.open, which determines the last stable offset, with the producer table.
func (l *Log) checkTransactions() error {
	var want []openTransaction
	l.producers.inspect(func(id int64, e *producer) {
		if e.transactionStart >= 0 {
			want = append(want, openTransaction{e.transactionStart, id})
		}
	})
	slices.SortFunc(want, func(a, b openTransaction) int { return cmp.Compare(a.first, b.first) })
	if !slices.Equal(l.open, want) {
		return fmt.Errorf("got open transactions %v, want %v as in the producer table", l.open, want)
	}
	return nil
}

// checkInvariants recounts the producers and verifies the order of the pages. p must not be a fork.
func (p *Producers) checkInvariants() error {
	for i := 1; i < len(p.pages); i++ {
		if p.pages[i-1].first >= p.pages[i].first {
			return fmt.Errorf("producer page %d starts at id %d, want above %d", i, p.pages[i].first, p.pages[i-1].first)
		}
	}
	count := 0
	p.inspect(func(int64, *producer) { count++ })
	if p.count != count {
		return fmt.Errorf("got a producer count of %d, want %d", p.count, count)
	}
	if want := dataBytes(p.pages); p.pageBytes != want {
		return fmt.Errorf("got %d bytes of encoded producers, want %d", p.pageBytes, want)
	}
	return nil
}

// inspect visits each producer once. Unlike Image, it does not modify the table by packing it.
func (p *Producers) inspect(visit func(id int64, e *producer)) {
	for id, e := range (ProducersImage{pages: p.pages}).all {
		if p.recent[id] == nil {
			visit(id, e)
		}
	}
	for _, id := range p.sorted() {
		visit(id, p.recent[id])
	}
}
