package partition

import (
	"maps"
	"slices"

	"millrace/partition/batch"
	"millrace/partition/queue"
)

// Truncation describes a log without its records from End on. A log is never truncated in place: the partition is
// reassigned to another shard, which adopts the truncated manifest.
type Truncation struct {
	End int64
	// Open are the transactions that are open at End.
	Open []ProducerState
}

// PlanTruncation plans a truncation at the batch boundary end. Remote extents are immutable, so the result moves back
// to an extent boundary if the object store has offsets >= end, or records of a transaction that is open at end. If no
// record would remain, the result's End is 0. Any task may call it; it may read the whole log.
func (l *Log) PlanTruncation(end int64) (Truncation, error) {
	v := l.view.Load()
	t, err := l.truncationAt(v, end)
	stable := t.End
	for _, p := range t.Open {
		stable = min(stable, p.TransactionStart)
	}
	if stale := v.Remote.From(stable); err == nil && len(stale) > 0 {
		return l.truncationAt(v, v.Remote.Below(stable).End())
	}
	return t, err
}

// truncationAt scans the log for the transactions that are open at end and have a marker after it. Manifest.Truncate
// takes those without a marker from the producer table. If end <= v.LogStart, it returns the zero Truncation, which
// restarts the log at offset 0.
func (l *Log) truncationAt(v *View, end int64) (Truncation, error) {
	if end <= v.LogStart {
		return Truncation{}, nil
	}
	coders, from := batch.NewCoders(), end
	open := map[int64]ProducerState{}
	scan := func(start, stop int64, visit func(*batch.Header, []byte)) error {
		return l.Scan(start, stop, func(batches []byte, _ []AbortedTransaction) error {
			return batch.Batches(batches, func(h *batch.Header, raw []byte) error {
				visit(h, raw)
				return nil
			})
		})
	}
	err := scan(end, v.End, func(h *batch.Header, raw []byte) {
		if h.Control() {
			m, _ := batch.Marker(raw, coders)
			from = min(from, max(m.First, v.foreignFirst(h.BaseOffset), v.LogStart))
		}
	})
	if err == nil {
		err = scan(from, end, func(h *batch.Header, _ []byte) {
			_, known := open[h.ProducerID]
			if h.Control() {
				delete(open, h.ProducerID)
			} else if h.Transactional() && !known {
				open[h.ProducerID] = ProducerState{ID: h.ProducerID, Epoch: h.ProducerEpoch, TransactionStart: h.BaseOffset}
			}
		})
	}
	t := Truncation{End: end}
	for _, id := range slices.Sorted(maps.Keys(open)) {
		t.Open = append(t.Open, open[id])
	}
	return t, err
}

// Truncate applies a truncation to the manifest of the log that it was planned for.
func (m *Manifest) Truncate(t Truncation) error {
	previous, err := DecodeProducers(m.Producers)
	if err != nil {
		return err
	}
	m.End = min(m.End, t.End)
	m.LogStart = min(m.LogStart, m.End)
	kept := NewProducers()
	kept.expired = previous.expired
	var w pageWriter
	for id, e := range previous.Image().all {
		p := *e
		p.batchCount = uint8(len(slices.DeleteFunc(p.batches(), func(b producerBatch) bool { return b.base >= m.End })))
		if p.transactionStart >= m.End {
			p.transactionStart = -1
		}
		if p.batchCount > 0 || p.transactionStart >= 0 {
			w.add(id, &p)
			kept.count++
		}
	}
	w.flush()
	kept.setPages(w.pages)
	for _, p := range t.Open {
		if p.TransactionStart < m.End && kept.OpenSince(p.ID) < 0 {
			kept.set(p.ID, producer{epoch: p.Epoch, coordinatorEpoch: -1, transactionStart: p.TransactionStart})
		}
	}
	m.Producers, m.LastStable = kept.Encode(nil), m.End
	if open := kept.openTransactions(); len(open) > 0 {
		m.LastStable = max(open[0].first, m.LogStart)
	}
	m.Epochs = slices.DeleteFunc(slices.Clone(m.Epochs), func(e EpochStart) bool { return e.Start >= m.End })
	m.Spans = m.History().Spans
	m.Foreign = m.Foreign[:len(m.Foreign)-len(markersFrom(m.Foreign, m.End))]
	below := m.Remote.Below(m.End)
	m.Ledger, m.Remote = m.Ledger.Retire(m.Remote, below), below
	m.Queues = m.Queues.Map(func(q *queue.Queue) *queue.Queue { return queue.Rewind(q, m.End) })
	return nil
}
