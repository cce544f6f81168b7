package backup

import (
	"math"

	"millrace/partition/batch"
)

// restoredMarker returns the marker that a restore writes in place of the one at an offset.
//
// A transaction that was committed after the backup's cut may lack its records in other partitions, and one that spans a
// gap may lack some here. Both are aborted. The load ends all open transactions at a gap, so what follows begins anew.
func (p *plan) restoredMarker(offset int64, m batch.EndMarker) batch.EndMarker {
	if offset >= p.AbortFrom {
		m.Commit = false
	}
	for _, g := range p.Missing {
		spansGap := m.First >= 0 && m.First < g.End && g.End <= offset
		if spansGap && !p.isAsByRetention(g) {
			m.Commit, m.First = false, g.End
		}
	}
	if m.First == offset { // no record of it follows the gap
		m.First = -1
	}
	return m
}

// rewrite returns the batches with offsets from <= offset < to, with their restored markers. same reports whether the
// result is a part of the argument.
func (p *plan) rewrite(batches []byte, from, to int64, coders *batch.Coders) (out []byte, same bool, err error) {
	start, end := 0, 0
	err = batch.Batches(batches, func(h *batch.Header, one []byte) (err error) {
		switch {
		case h.BaseOffset >= to:
			return nil
		case h.LastOffset() < from:
			start += len(one)
		case h.Control():
			m, ok := batch.Marker(one, coders)
			if restored := p.restoredMarker(h.BaseOffset, m); ok && restored != m {
				out, err = appendMarker(append(out, batches[start:end]...), *h, restored)
				start = end + len(one)
			}
		}
		end += len(one)
		return err
	})
	if out == nil {
		return batches[start:end], true, err
	}
	return append(out, batches[start:end]...), false, err
}

// appendMarker appends a marker with the offset, leader epoch, producer and time of a header.
func appendMarker(to []byte, h batch.Header, m batch.EndMarker) ([]byte, error) {
	one, err := batch.EncodeMarker(nil, batch.Header{ProducerID: h.ProducerID, ProducerEpoch: h.ProducerEpoch}, m, h.MaxTimestamp)
	if err != nil {
		return nil, err
	}
	batch.StampOffset(one, h.BaseOffset, h.LeaderEpoch)
	return append(to, one...), nil
}

// transactionScan finds the first record whose transaction a restore aborts. The index of an extent has the original
// outcomes, so no extent from that record on can stay in the bucket.
type transactionScan struct {
	coders *batch.Coders
	// open has the first offset of each producer's open transaction.
	open    map[int64]int64
	changed int64
}

func newTransactionScan() transactionScan {
	return transactionScan{coders: batch.NewCoders(), open: map[int64]int64{}, changed: math.MaxInt64}
}

// add scans the batches with offsets from <= offset < to, and counts the commits that the plan aborts.
func (s *transactionScan) add(p *plan, batches []byte, from, to int64) error {
	return batch.Batches(batches, func(h *batch.Header, one []byte) error {
		if !h.Transactional() || h.LastOffset() < from || h.BaseOffset >= to {
			return nil
		}
		first, open := s.open[h.ProducerID]
		if !open {
			first = h.BaseOffset
		}
		if !h.Control() {
			s.open[h.ProducerID] = first
			return nil
		}
		delete(s.open, h.ProducerID)
		if m, ok := batch.Marker(one, s.coders); ok && p.restoredMarker(h.BaseOffset, m) != m {
			s.changed = min(s.changed, first)
			if m.Commit {
				p.Aborted++
			}
		}
		return nil
	})
}

// skip notes offsets that are restored but not scanned. A transaction that began below stable has ended before the cut.
func (s *transactionScan) skip(stable int64) {
	for producer, first := range s.open {
		if first < stable {
			delete(s.open, producer)
		}
	}
	s.gap()
}

// gap notes missing offsets, at which the open transactions are aborted.
func (s *transactionScan) gap() {
	s.changed = s.firstChanged()
	clear(s.open)
}

// firstChanged returns the offset if the scan ends here, or math.MaxInt64.
func (s *transactionScan) firstChanged() int64 {
	offset := s.changed
	for _, first := range s.open {
		offset = min(offset, first)
	}
	return offset
}
