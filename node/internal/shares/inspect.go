package shares

import (
	"slices"

	"millrace/node/host"
	"millrace/node/internal/share"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/queue"
)

const (
	// maxInspected limits the decompressed size of a batch whose records are read. A larger one is sent whole, waits
	// for its latest timestamp, and is a barrier in an ordered queue.
	maxInspected = 16 << 20
	// minTrimmed is the size up to which a batch is sent whole, however few of its records are acquired.
	minTrimmed = 256
	// bulkRecords is the length from which a first delivery that ends with a batch is sent without reading headers.
	bulkRecords = 100
)

// loader reads a whole batch.
type loader = func() ([]byte, error)

// selection is what a response has of a range.
type selection struct {
	parts []host.Part
	// borrows is set if parts refer to the range.
	borrows bool
}

// borrow adds the bytes of a range between two positions.
func (s *selection) borrow(r *partition.Range, from, to int64) {
	for _, p := range r.Parts {
		size := p.Size()
		if first, end := max(from, 0), min(to, size); first < end {
			if p.File == nil {
				p.Bytes = p.Bytes[first:end]
			} else {
				p.Off, p.Len = p.Off+first, end-first
			}
			s.parts, s.borrows = append(s.parts, p), true
		}
		from, to = from-size, to-size
	}
}

// inspect returns what to send of a range, and notes the offsets that must not be delivered: those without a record,
// aborted records under read_committed, and records whose timestamp has not come.
//
// A transaction marker is never locked, since librdkafka does not acknowledge a fetch that has no record.
func (f *fetch) inspect(item *fetchItem, r *partition.Range, from int64, again bool) (out selection, err error) {
	_, planned := item.plan.Within(share.Span{First: from, End: r.Next})
	bulk := !again && planned == r.Next-from && planned >= bulkRecords
	// A reassignment, mirror or restore can append a batch that has lost records to a segment without other gaps.
	complete := r.Plain(from) && !item.config.Compacted
	if complete && !item.early(r.View.MaxTimestamp) && (bulk || r.Bytes <= minTrimmed) {
		return selection{r.Parts, true}, nil
	}
	aborted := item.aborted(r, from)
	next := from
	var unchanged, position int64 // the batches between these positions go out as they are
	err = r.Batches(from, func(h *batch.Header, load loader) error {
		s := share.Span{First: max(h.BaseOffset, from), End: h.LastOffset() + 1}
		item.read.Skip(share.Span{First: next, End: s.First}, queue.Gap)
		next = s.End
		position += int64(h.Size())
		switch {
		case h.Control() && !again:
			item.read.Marker(s)
		case h.Control() || h.Count == 0:
			item.read.Skip(s, queue.Gap)
		case isAborted(h, aborted):
			item.read.Skip(s, queue.Aborted)
		default:
			trimmed, whole, err := f.trim(item, h, s, load)
			if whole || err != nil {
				return err
			}
			out.borrow(r, unchanged, position-int64(h.Size()))
			unchanged = position
			if trimmed != nil {
				out.parts = append(out.parts, host.Part{Bytes: trimmed})
			}
		}
		return nil
	})
	if err == nil {
		out.borrow(r, unchanged, position)
		item.read.Skip(share.Span{First: next, End: r.Next}, queue.Gap)
	}
	return out, err
}

// aborted returns the aborted transactions in a range that the group must not get.
func (item *fetchItem) aborted(r *partition.Range, from int64) []partition.AbortedTransaction {
	if !item.config.Committed {
		return nil
	}
	return r.Aborted(from)
}

func isAborted(h *batch.Header, aborted []partition.AbortedTransaction) bool {
	return h.Transactional() && slices.ContainsFunc(aborted, func(t partition.AbortedTransaction) bool {
		return t.ProducerID == h.ProducerID && t.First <= h.BaseOffset && h.BaseOffset < t.Marker
	})
}

// trim delays the early records among the planned offsets of a batch, which lie within s. Unless the batch should be
// sent whole, it returns one of only the records to deliver, or nil if there are none.
func (f *fetch) trim(item *fetchItem, h *batch.Header, s share.Span, load loader) (trimmed []byte, whole bool, err error) {
	spans, planned := item.plan.Within(s)
	if planned > 0 && h.Count <= h.LastOffsetDelta {
		planned -= f.skipCompacted(item, h, s, load)
	}
	early := item.early(h.MaxTimestamp)
	switch {
	case planned == 0:
		return nil, false, nil
	case early && oneTimestamp(h):
		item.delay(s, h.MaxTimestamp)
		return nil, false, nil
	case !early && (2*planned >= int64(h.Count) || h.Size() <= minTrimmed):
		return nil, true, nil
	}
	selectRecords, err := f.openBatch(item, h, load, spans)
	if err != nil && early {
		return nil, false, err
	}
	if err == nil {
		trimmed, err = selectRecords(spans[len(spans)-1].End, func(offset, timestamp int64) bool {
			for offset >= spans[0].End {
				spans = spans[1:]
			}
			if offset >= spans[0].First && item.early(timestamp) {
				item.delay(share.Span{First: offset, End: offset + 1}, timestamp)
				planned--
				return false
			}
			return offset >= spans[0].First
		})
	}
	if err != nil && early {
		item.delay(s, h.MaxTimestamp)
		return nil, false, nil //nolint:nilerr // the client gets the batch when all of it is due
	}
	// A batch that cannot be read is left to the client. So is one in which compaction has removed all acquired
	// records, since a client reports gaps only together with a batch.
	return trimmed, (trimmed == nil && planned > 0) || len(trimmed) >= h.Size(), nil
}

func oneTimestamp(h *batch.Header) bool { return h.Count == 1 || h.LogAppendTime() }

// selector is batch.Records.Select for one batch.
type selector = func(end int64, keep func(offset, timestamp int64) bool) ([]byte, error)

// openBatch loads a batch, in order to select records within some ascending spans. Ordered queues and HTTP workers take
// the records of a batch one by one, so their batches are cached.
func (f *fetch) openBatch(item *fetchItem, h *batch.Header, load loader, spans []share.Span) (selector, error) {
	if item.config.Ordered || f.sessionless() {
		return f.service.openCached(batchKey{item.queue.at.ID, *h}, load, spans)
	}
	b, err := load()
	return func(end int64, keep func(offset, timestamp int64) bool) ([]byte, error) {
		return f.service.selectRecords(b, end, keep)
	}, err
}

// selectRecords is batch.Records.Select for an encoded batch.
func (s *Service) selectRecords(b []byte, end int64, keep func(offset, timestamp int64) bool) (out []byte, err error) {
	err = s.withRecords(b, func(records *batch.Records, coders *batch.Coders) (err error) {
		out, err = records.Select(end, coders, keep)
		return err
	})
	return out, err
}

// withRecords decompresses a batch and calls do, which must not keep the records or call the host.
func (s *Service) withRecords(b []byte, do func(*batch.Records, *batch.Coders) error) (err error) {
	coders := s.coders.Get()
	defer s.coders.Put(coders)
	s.broker.Host.Tasks.Compute("shares.records", len(b), func() {
		var records *batch.Records
		if records, err = batch.Read(b, coders, maxInspected); err == nil {
			err = do(records, coders)
		}
	})
	return err
}
