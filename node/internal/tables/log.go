package tables

import (
	"errors"
	"fmt"
	"slices"

	"millrace/node/tasks"
	"millrace/partition"
	"millrace/partition/batch"
)

var errEndOfRead = errors.New("the reader wants no more records")

// readCommitted visits the records that a read_committed consumer gets from one offset up to another, which must not
// exceed the last stable offset. visit runs inside Tasks.Compute, and returns false to stop before a record. Also after
// an error, exactly the records below next have been taken.
func (s *Service) readCommitted(log *partition.Log, from, end int64, visit func(*batch.Record) bool) (next int64, err error) {
	return s.readWhile(log, from, end, visit, func() bool { return true })
}

// readWhile is readCommitted that also stops when more, which runs outside Tasks.Compute after each read, returns false.
func (s *Service) readWhile(log *partition.Log, from, end int64, visit func(*batch.Record) bool, more func() bool) (int64, error) {
	r := recordReader{next: from, end: end, visit: visit, coders: batch.NewCoders()}
	err := log.ScanCommitted(from, end, func(batches []byte, aborted []partition.AbortedTransaction) (err error) {
		if s.tasks.Tasks().Stopped() {
			return tasks.ErrStopped
		}
		r.aborted = aborted
		s.compute("tables.records", len(batches), func() { err = batch.Batches(batches, r.readBatch) })
		if err == nil && !more() {
			return errEndOfRead
		}
		return err
	})
	switch {
	case err == nil:
		return max(from, end), nil
	case errors.Is(err, errEndOfRead):
		return r.next, nil
	}
	return r.next, err
}

type recordReader struct {
	next, end int64
	visit     func(*batch.Record) bool
	coders    *batch.Coders
	aborted   []partition.AbortedTransaction
	record    batch.Record
}

func (r *recordReader) readBatch(h *batch.Header, b []byte) error {
	if !h.Control() && h.Count > 0 && !r.isAborted(h) {
		if err := r.readRecords(b); err != nil {
			return fmt.Errorf("the batch at offset %d: %w", h.BaseOffset, err)
		}
	}
	r.next = min(max(r.next, h.LastOffset()+1), r.end)
	return nil
}

func (r *recordReader) isAborted(h *batch.Header) bool {
	return h.Transactional() && slices.ContainsFunc(r.aborted, func(t partition.AbortedTransaction) bool {
		return t.ProducerID == h.ProducerID && t.First <= h.BaseOffset && h.BaseOffset < t.Marker
	})
}

func (r *recordReader) readRecords(b []byte) error {
	records, err := batch.Read(b, r.coders, 0)
	if err != nil {
		return err
	}
	for records.Next(&r.record) {
		if r.record.Offset < r.next || r.record.Offset >= r.end {
			continue
		}
		if !r.visit(&r.record) {
			return errEndOfRead
		}
		r.next = r.record.Offset + 1
	}
	return records.Err()
}
