package partition

import (
	"slices"
	"sort"

	"millrace/partition/batch"
)

// AbortedTransaction identifies aborted records: those of ProducerID at the offsets [First, Marker).
type AbortedTransaction struct {
	ProducerID    int64
	First, Marker int64
	// stable is the last stable offset directly after the marker, or 0 if unknown. No transaction that ends later has
	// readable records below it, which lets View.Aborted stop early.
	stable int64
}

// openTransaction is a transaction whose marker has not been appended to this partition yet.
type openTransaction struct{ first, producer int64 }

// openTransactions returns the table's open transactions, sorted by first offset.
func (p *Producers) openTransactions() (open []openTransaction) {
	for id, e := range p.Image().all {
		if first := e.transactionStart; first >= 0 {
			open = append(open, openTransaction{first, id})
		}
	}
	slices.SortFunc(open, func(a, b openTransaction) int { return compare(a.first, b.first) })
	return open
}

// lastStable returns the first offset of the oldest open transaction, but at least the log start. Without an open
// transaction it returns the log end.
func (l *Log) lastStable() int64 {
	if len(l.open) == 0 {
		return l.end
	}
	return max(l.open[0].first, l.logStart)
}

// trackProducer updates the producer table and the transaction lists for a batch. l.end must already include the batch.
func (l *Log) trackProducer(h *batch.Header, b *Batch) {
	if h.Control() {
		l.endTransaction(h, b)
		return
	}
	if !h.Idempotent() {
		return
	}
	l.producers.Update(SequenceOf(h), h.BaseOffset, h.MaxTimestamp, b.Wall)
	if l.producers.OpenSince(h.ProducerID) == h.BaseOffset {
		l.open = append(l.open, openTransaction{h.BaseOffset, h.ProducerID})
	}
}

func (l *Log) endTransaction(h *batch.Header, b *Batch) {
	coders := l.shared.coders.Get()
	m, ok := batch.Marker(b.Bytes, coders)
	l.shared.coders.Put(coders)
	since := l.producers.OpenSince(h.ProducerID)
	// Ignore unknown control records. An empty control batch is a marker whose record compaction removed, and still
	// ends an open transaction.
	if !ok && (h.Count > 0 || since < 0) {
		return
	}
	if ok && !m.Commit && m.First < 0 && since >= 0 {
		m.First = since
		l.foreign = append(l.foreign, AbortedTransaction{ProducerID: h.ProducerID, First: since, Marker: h.BaseOffset})
	}
	l.producers.End(h.ProducerID, h.ProducerEpoch, m.CoordinatorEpoch, b.Wall)
	l.open = slices.DeleteFunc(l.open, func(o openTransaction) bool {
		return o.producer == h.ProducerID
	})
	if !m.Commit && m.First >= 0 {
		l.aborted = append(l.aborted, AbortedTransaction{h.ProducerID, m.First, h.BaseOffset, l.lastStable()})
	}
}

// Aborted returns the aborted transactions for a fetch of [from, to): those with First < to and Marker >= from. One
// with an earlier marker must be omitted, or the consumer would discard that producer's records while it waits for the
// marker.
func (v *View) Aborted(from, to int64) (out []AbortedTransaction) {
	for i := v.segmentAt(from); i < v.Segments(); i++ {
		list := v.segment(i).aborted
		at := sort.Search(len(list), func(i int) bool { return list[i].Marker >= from })
		for _, a := range list[at:] {
			if a.First < to {
				out = append(out, a)
			}
			if a.stable >= to {
				return out
			}
		}
	}
	return out
}

// undecidable reports whether offset is in a segment with transactional batches and a hole follows it. The hole may
// hide an abort marker, so a read_committed fetch cannot be served.
func (v *View) undecidable(offset int64) bool {
	if v.Whole || !v.segment(v.segmentAt(offset)).info.Transactional {
		return false
	}
	return slices.ContainsFunc(v.Holes(), func(hole OffsetRange) bool { return hole.Start > offset })
}

// plannedAborted returns the aborted transactions in the segments of plannedSegments(true), sorted by marker offset.
func (l *Log) plannedAborted() (out []AbortedTransaction) {
	out = slices.Grow(out, l.rolledAborted+len(l.aborted))
	if l.rolledAborted == 0 && len(l.fills) == 0 {
		return append(out, l.aborted...)
	}
	replaced := map[*segment]bool{}
	for _, f := range l.fills {
		if !f.begun {
			continue
		}
		out = append(out, f.aborted...)
		for _, r := range f.replaces {
			replaced[r.seg] = true
		}
	}
	for _, r := range l.rolled {
		if !replaced[r.seg] {
			out = append(out, r.aborted...)
		}
	}
	out = append(out, l.aborted...)
	slices.SortFunc(out, func(a, b AbortedTransaction) int { return compare(a.Marker, b.Marker) })
	return out
}

// abortedIn returns the transactions with s.Base <= Marker < s.End. list must be sorted by marker offset.
func abortedIn(list []AbortedTransaction, s *SegmentInfo) []AbortedTransaction {
	from := sort.Search(len(list), func(i int) bool { return list[i].Marker >= s.Base })
	to := sort.Search(len(list), func(i int) bool { return list[i].Marker >= s.End })
	return slices.Clip(list[from:to])
}

// recordAborted adds a transaction to w.aborted if the control batch is an abort marker with a known first offset.
func (w *segmentBuilder) recordAborted(h *batch.Header, raw []byte) {
	coders := w.log.shared.coders.Get()
	defer w.log.shared.coders.Put(coders)
	m, ok := batch.Marker(raw, coders)
	if m.First < 0 {
		m.First = w.log.view.Peek().foreignFirst(h.BaseOffset)
	}
	if ok && !m.Commit && m.First >= 0 {
		w.aborted = append(w.aborted, AbortedTransaction{ProducerID: h.ProducerID, First: m.First, Marker: h.BaseOffset})
	}
}
