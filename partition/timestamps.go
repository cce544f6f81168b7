package partition

import (
	"fmt"
	"math"

	"millrace/node/host"
	"millrace/partition/batch"
)

// Position is the result of a ListOffsets lookup. Timestamp is the record's, or -1 for the earliest and latest offsets.
// Epoch is the leader epoch, or -1 if unknown.
type Position struct {
	Offset    int64
	Timestamp int64
	Epoch     int32
}

// Earliest returns the log start.
func (l *Log) Earliest() Position {
	v := l.view.Load()
	return Position{v.LogStart, -1, v.EpochOf(v.LogStart)}
}

// EpochEnd calls [View.EpochEnd] on the published view.
func (l *Log) EpochEnd(epoch int32) (int32, int64) { return l.view.Load().EpochEnd(epoch) }

// OffsetForTime returns the first record at or after the log start with a timestamp >= ts, or false if there is none.
// It may decompress batches. It returns ErrMissing if the record could be in a hole, and a *remote.Loading error as
// Read does.
func (l *Log) OffsetForTime(ts int64) (Position, bool, error) { return l.OffsetForTimeUntil(ts, 0) }

// OffsetForTimeUntil is like OffsetForTime, but waits until deadline for downloads from the object store.
func (l *Log) OffsetForTimeUntil(ts int64, deadline host.Instant) (Position, bool, error) {
	for {
		v := l.view.Load()
		if v.Dropped {
			return Position{}, false, ErrDropped
		}
		p, found, retry, err := l.search(v, ts, deadline)
		if retry || l.isDropped() {
			continue
		}
		if err != nil {
			err = fmt.Errorf("search for timestamp %d in %v: %w", ts, l.id, err)
		}
		return p, found, err
	}
}

// search returns the first record of v at or after the log start with a timestamp >= ts, or ErrMissing if it reaches a
// hole first. It waits until deadline for downloads. retry is true if a segment has been deleted since v was published.
func (l *Log) search(v *View, ts int64, deadline host.Instant) (p Position, found, retry bool, err error) {
	if p, found, err = l.searchRemote(v, ts, deadline); found || err != nil {
		return p, found, false, err
	}
	at := v.LocalStart
	for i := v.segmentAt(at); i < v.Segments(); i++ {
		info := &v.segment(i).info
		if info.Base > at {
			return p, false, false, ErrMissing
		}
		at = info.End
		if info.MaxTimestamp < ts || info.Bytes == 0 {
			continue
		}
		x := l.shared.pin(v, i)
		if x == nil {
			return p, false, true, nil
		}
		p, found, err = x.search(ts, v.LogStart)
		x.close()
		if err != nil {
			l.reportCorrupt(v, i, err)
		}
		if found || err != nil {
			return p, found, false, err
		}
	}
	return p, false, false, nil
}

// search finds the first record from offset start on with a timestamp of at least ts.
func (x *segmentReader) search(ts, start int64) (Position, bool, error) {
	e, err := x.lookup(func(e indexEntry) bool { return e.maxTimestampBefore < ts })
	if err != nil {
		return Position{}, false, err
	}
	for pos := int64(e.pos); pos < x.size; {
		h, err := x.header(pos)
		if err != nil {
			return Position{}, false, err
		}
		if h.MaxTimestamp >= ts && h.LastOffset() >= start {
			p, found, err := x.searchBatch(pos, &h, ts, start)
			if found || err != nil {
				return p, found, err
			}
		}
		pos += int64(h.Size())
	}
	return Position{}, false, nil
}

// TimestampAt returns the timestamp of the first record at or after a local offset, within the batch that has the
// offset. It returns false if that batch has no such record, or if the log has changed meanwhile. It may decompress.
func (l *Log) TimestampAt(offset int64) (timestamp int64, found bool, _ error) {
	v := l.view.Load()
	if v.Dropped || offset < v.LocalStart || offset >= v.End {
		return 0, false, nil
	}
	i := v.segmentAt(offset)
	if i >= v.Segments() || v.segment(i).info.Base > offset {
		return 0, false, ErrMissing
	}
	x := l.shared.pin(v, i)
	if x == nil {
		return 0, false, nil
	}
	defer x.close()
	pos, h, err := x.locate(offset)
	if err != nil || pos == x.size {
		return 0, false, err
	}
	p, found, err := x.searchBatch(pos, &h, math.MinInt64, offset)
	return p.Timestamp, found, err
}

// searchBatch reads the batch at pos, verifies its CRC, and calls searchRecords on it.
func (x *segmentReader) searchBatch(pos int64, h *batch.Header, ts, start int64) (p Position, found bool, err error) {
	b, err := x.batch(pos, h)
	if err != nil {
		return p, false, err
	}
	if p, found, err = x.shared.searchRecords(b, h, ts, start); err != nil {
		err = x.corrupt(pos, err)
	}
	return p, found, err
}

// searchRecords finds the first record of a batch from offset start on with a timestamp of at least ts.
func (s *Shared) searchRecords(b []byte, h *batch.Header, ts, start int64) (p Position, found bool, err error) {
	err = s.visitTimestamps(b, h, start, func(offset, timestamp int64) bool {
		if timestamp >= ts {
			p, found = Position{offset, timestamp, h.LeaderEpoch}, true
		}
		return found
	})
	return p, found, err
}

// maxTimestampFrom returns the largest timestamp of the records of a batch from offset start on, or -1.
func (s *Shared) maxTimestampFrom(b []byte, h *batch.Header, start int64) (int64, error) {
	if h.BaseOffset >= start {
		return latestOf(h), nil
	}
	greatest := int64(-1)
	err := s.visitTimestamps(b, h, start, func(_, timestamp int64) bool {
		greatest = max(greatest, timestamp)
		return false
	})
	return greatest, err
}

// visitTimestamps calls visit for the records of a batch from offset start on, until it returns true.
func (s *Shared) visitTimestamps(b []byte, h *batch.Header, start int64, visit func(offset, ts int64) bool) (err error) {
	coders := s.coders.Get()
	defer s.coders.Put(coders)
	look := func() {
		var records *batch.Records
		if records, err = batch.Read(b, coders, 0); err != nil {
			return
		}
		var r batch.Record
		for records.Next(&r) {
			if r.Offset >= start && visit(r.Offset, r.Timestamp) {
				return
			}
		}
		err = records.Err()
	}
	if h.Codec() == batch.None {
		look()
	} else {
		s.host.Tasks.Compute("search batch", len(b), look)
	}
	return err
}

// MaxTimestamp returns the first record with the greatest timestamp, or false if the log is empty or no record has a
// timestamp. It returns ErrMissing if the log has holes.
func (l *Log) MaxTimestamp() (Position, bool, error) { return l.MaxTimestampUntil(0) }

// MaxTimestampUntil is like MaxTimestamp, but waits until deadline for downloads from the object store.
func (l *Log) MaxTimestampUntil(deadline host.Instant) (Position, bool, error) {
	for {
		v := l.view.Load()
		if v.Dropped {
			return Position{}, false, ErrDropped
		}
		if v.MaxTimestamp < 0 || v.LogStart == v.End {
			return Position{}, false, nil
		}
		if !v.Whole {
			return Position{}, false, fmt.Errorf("search for the maximum timestamp of %v: %w", l.id, ErrMissing)
		}
		p, found, retry, err := l.search(v, v.MaxTimestamp, deadline)
		if !retry && !found && err == nil {
			// The record with v.MaxTimestamp is below the log start, in a partly deleted segment. Recompute the
			// maximum.
			var greatest int64
			greatest, retry, err = l.maxLiveTimestamp(v, deadline)
			if !retry && err == nil && greatest >= 0 {
				p, found, retry, err = l.search(v, greatest, deadline)
			}
		}
		if retry || l.isDropped() {
			continue
		}
		if err != nil {
			err = fmt.Errorf("search for the maximum timestamp of %v: %w", l.id, err)
		}
		return p, found, err
	}
}

// maxLiveTimestamp returns the largest timestamp of the records at or after the log start, or -1. The bool is true if
// the caller must retry with a newer view.
func (l *Log) maxLiveTimestamp(v *View, deadline host.Instant) (int64, bool, error) {
	if v.LogStart < v.LocalStart {
		greatest, err := l.greatestRemote(v, deadline)
		return greatest, false, err
	}
	first := v.segmentAt(v.LogStart)
	greatest := int64(-1)
	for i := first + 1; i < v.Segments(); i++ {
		greatest = max(greatest, v.segment(i).info.MaxTimestamp)
	}
	x := l.shared.pin(v, first)
	if x == nil {
		return 0, true, nil
	}
	defer x.close()
	pos, h, err := x.locate(v.LogStart)
	for err == nil && pos < x.size {
		var latest int64
		if latest, err = x.maxTimestampFrom(pos, &h, v.LogStart); err != nil {
			break
		}
		greatest = max(greatest, latest)
		pos += int64(h.Size())
		if pos >= x.size {
			break
		}
		h, err = x.header(pos)
	}
	return greatest, false, err
}

// maxTimestampFrom is Shared.maxTimestampFrom for the batch at pos, which it reads only if it begins below start.
func (x *segmentReader) maxTimestampFrom(pos int64, h *batch.Header, start int64) (int64, error) {
	if h.BaseOffset >= start {
		return latestOf(h), nil
	}
	b, err := x.batch(pos, h)
	if err != nil {
		return 0, err
	}
	greatest, err := x.shared.maxTimestampFrom(b, h, start)
	if err != nil {
		return 0, x.corrupt(pos, err)
	}
	return greatest, nil
}

// Tail describes the active segment, for the leader's decision when to roll.
func (l *Log) Tail() Tail {
	return Tail{Base: l.info.Base, Bytes: l.info.Bytes, Entries: l.info.Entries, FirstTimestamp: l.info.FirstTimestamp,
		FirstWall: l.info.FirstWall, Indexed: l.info.Indexed}
}

// RollNeeded reports whether a batch must begin a new segment, from the applied state alone; a leader with batches in
// flight keeps a Tail of its own.
func (l *Log) RollNeeded(incoming Incoming, c RollConfig, wall int64) bool {
	t := l.Tail()
	return t.RollNeeded(incoming, c, wall)
}

// RetentionStart returns the log start that retention requires at time wall, and whether it is above the current one.
// It equals the log end if the active segment has expired too.
func (l *Log) RetentionStart(c RetentionConfig, wall int64) (int64, bool) {
	start := l.Retained().Start(c, wall)
	return start, start > l.logStart
}
