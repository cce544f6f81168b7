package tables

import (
	"errors"
	"fmt"
	"slices"

	"millrace/internal/base/tasks"
	"millrace/partition"
	"millrace/partition/batch"
)

var errEndOfRead = errors.New("the reader wants no more records")

// readCommitted visits the records that a read_committed consumer gets from one offset up to another, which must not
// exceed the last stable offset. visit runs inside Tasks.Compute, and returns false to stop before a record. Also after
// an error, exactly the records below next have been taken.
func (s *Service) readCommitted(log *partition.Log, from, end int64, visit func(*batch.Record) bool) (next int64, err error) {
	return s.readLog(log, from, end, logVisitor{record: visit})
}

// logVisitor is what readLog calls. Only record is required.
type logVisitor struct {
	record func(*batch.Record) bool
	// more runs outside Tasks.Compute after each read, and returns false to stop.
	more func() bool
	// compacted gets each run of offsets that the log lacks, before any later record is visited.
	compacted func(from, end int64)
}

// readLog is readCommitted with further callbacks.
func (s *Service) readLog(log *partition.Log, from, end int64, v logVisitor) (int64, error) {
	r := recordReader{logVisitor: v, next: from, end: end, coders: batch.NewCoders()}
	err := log.ScanCommitted(from, end, func(batches []byte, aborted []partition.AbortedTransaction) (err error) {
		if s.tasks.Tasks().Stopped() {
			return tasks.ErrStopped
		}
		r.aborted = aborted
		s.compute("tables.records", len(batches), func() { err = batch.Batches(batches, r.readBatch) })
		if err == nil && v.more != nil && !v.more() {
			return errEndOfRead
		}
		return err
	})
	switch {
	case err == nil:
		r.skipTo(end)
		return max(from, end), nil
	case errors.Is(err, errEndOfRead):
		return r.next, nil
	}
	return r.next, err
}

type recordReader struct {
	logVisitor
	next, end int64
	coders    *batch.Coders
	aborted   []partition.AbortedTransaction
	current   batch.Record
}

// skipTo reports the offsets before one as removed, unless it is the next.
func (r *recordReader) skipTo(offset int64) {
	if offset = min(offset, r.end); offset > r.next && r.compacted != nil {
		r.compacted(r.next, offset)
	}
}

func (r *recordReader) readBatch(h *batch.Header, b []byte) error {
	if h.Control() || r.isAborted(h) {
		r.skipTo(h.BaseOffset)
	} else {
		if err := r.readRecords(h, b); err != nil {
			return fmt.Errorf("the batch at offset %d: %w", h.BaseOffset, err)
		}
		r.skipTo(h.LastOffset() + 1)
	}
	r.next = min(max(r.next, h.LastOffset()+1), r.end)
	return nil
}

func (r *recordReader) isAborted(h *batch.Header) bool {
	return h.Transactional() && slices.ContainsFunc(r.aborted, func(t partition.AbortedTransaction) bool {
		return t.ProducerID == h.ProducerID && t.First <= h.BaseOffset && h.BaseOffset < t.Marker
	})
}

func (r *recordReader) readRecords(h *batch.Header, b []byte) error {
	if h.Count <= 0 {
		return nil
	}
	records, err := batch.Read(b, r.coders, 0)
	if err != nil {
		return err
	}
	for records.Next(&r.current) {
		if r.current.Offset < r.next || r.current.Offset >= r.end {
			continue
		}
		r.skipTo(r.current.Offset)
		if !r.record(&r.current) {
			return errEndOfRead
		}
		r.next = r.current.Offset + 1
	}
	return records.Err()
}
