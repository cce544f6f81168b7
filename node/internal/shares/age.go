package shares

import (
	"math"
	"time"

	"millrace/node/internal/share"
	"millrace/partition"
	"millrace/partition/batch"
	"millrace/partition/queue"
)

// Limits of one step of an ageSearch. Its reads are small, so that it skips the finished records between scattered ones.
const (
	ageScanBytes = 1 << 20
	ageTailBytes = 128 << 10
	ageReadBytes = 8 << 10
)

// noTimestamp is the timestamp of an ageSearch that has found no record.
const noTimestamp = math.MaxInt64

// ageSearch looks for the unfinished record with the lowest timestamp. With delayed delivery that can be any of millions, so each
// step reads a limited part of them, and the next one continues there. Its result is always a record that is unfinished: the age
// can be too low until a pass has ended, but never too high. It reads nothing from the object store.
type ageSearch struct {
	epoch             queue.Epoch
	offset, timestamp int64
	// next is where the pass continues, or 0 between passes. began is the queue's progress when the last pass began.
	next  int64
	began progress
}

// progress changes when the set of unfinished records does.
type progress struct{ start, end, lag int64 }

func ageAt(now, timestamp int64) time.Duration {
	return time.Duration(max(now-timestamp, 0)) * time.Millisecond
}

// searchAge returns a search after its next step. The zero value begins one.
func (s *Service) searchAge(a ageSearch, log *partition.Log, q *queue.Queue) ageSearch {
	view := log.View()
	if a == (ageSearch{}) || a.epoch != q.Epoch {
		a = ageSearch{epoch: q.Epoch, timestamp: noTimestamp}
	}
	if a.offset < view.LogStart || a.offset >= view.End || q.At(a.offset).Finished() {
		a.timestamp = noTimestamp
	}
	if a.next == 0 {
		now := progress{q.Start, view.End, q.Lag(view.End)}
		if now == a.began && a.timestamp != noTimestamp {
			return a
		}
		a.began = now
	}
	first := max(q.Start, view.LogStart, view.LocalStart)
	a.next = s.scanAges(&a, log, q, share.Span{First: max(a.next, first), End: view.End}, ageScanBytes)
	if a.next >= view.End {
		a.next = 0
	} else if a.next < q.Next { // a backlog begins here, and must not wait for the pass
		s.scanAges(&a, log, q, share.Span{First: q.Next, End: view.End}, ageTailBytes)
	}
	return a
}

// scanAges reads the unfinished records of a span up to a budget of bytes, and returns the offset at which it has stopped.
func (s *Service) scanAges(a *ageSearch, log *partition.Log, q *queue.Queue, span share.Span, budget int) int64 {
	at := span.First
	for {
		at = q.NextUnfinished(at)
		if at >= span.End || budget <= 0 {
			return at
		}
		r, err := log.ReadSpan(at, span.End, ageReadBytes, true, false)
		if err != nil {
			a.began = progress{} // another pass follows
			return span.End
		}
		err = r.Batches(at, func(h *batch.Header, load loader) error { return s.noteAges(a, q, at, h, load) })
		at, budget = max(r.Next, at+1), budget-max(r.Bytes, ageReadBytes)
		r.Release()
		if err != nil {
			a.began = progress{}
		}
	}
}

// noteAges compares the unfinished records of a batch from an offset on with the oldest that is known.
func (s *Service) noteAges(a *ageSearch, q *queue.Queue, from int64, h *batch.Header, load loader) error {
	unfinished := q.NextUnfinished(max(from, h.BaseOffset))
	note := func(offset, timestamp int64) bool {
		if offset < unfinished || timestamp < 0 || timestamp >= a.timestamp {
			return false
		}
		if unfinished < offset {
			unfinished = q.NextUnfinished(offset)
		}
		if unfinished == offset {
			a.offset, a.timestamp = offset, timestamp
		}
		return false
	}
	switch {
	case h.Control() || h.Count == 0 || unfinished > h.LastOffset():
		return nil
	case h.BaseOffset == h.LastOffset():
		note(h.BaseOffset, h.MaxTimestamp)
		return nil
	}
	b, err := load()
	if err == nil {
		_, err = s.selectRecords(b, h.LastOffset()+1, note)
	}
	return err
}
