package store

import (
	"time"

	"millrace/node/datadir"
	"millrace/node/host"
)

// This file notices a volume that stays saturated because batches are written both to the WAL and to their segments.

const (
	// The warning begins after twicePeriods consecutive periods of twicePeriod that reach both thresholds below.
	twicePeriod  = time.Minute
	twicePeriods = 3
	// minSaturatedShare is a share of the time. minTwiceShare is a share of the bytes that the volume writes: with a
	// fifth, a WAL volume would leave a quarter more for records. Half of each keeps the warning, so that it is stable.
	minSaturatedShare = 0.6
	minTwiceShare     = 0.2
	// twiceLogEvery is the minimum time between two log lines.
	twiceLogEvery = time.Hour
)

// WritingTwice describes a volume that has been short of bandwidth for minutes, much of which went to the WAL.
type WritingTwice struct {
	// Since is when that began.
	Since time.Time
	// Share is the part of the volume's recent writes that were the WAL's copies of batches.
	Share float64
}

// WritingTwice returns nil unless the volume is saturated by writing twice.
func (s *Set) WritingTwice() *WritingTwice {
	if w := s.writingTwice.Peek(); w.Share > 0 {
		return w
	}
	return nil
}

// twiceWatch finds a WritingTwice. It belongs to the task that checks the free space, and so needs no timer.
type twiceWatch struct {
	set *Set
	// The current period began at began, when the counters had the values twice and written.
	began          host.Instant
	twice, written int64
	// saturated is the time until sampled in which the volume was short of bandwidth.
	sampled   host.Instant
	saturated time.Duration
	// periods counts the consecutive ones that reached the thresholds. The first began at since.
	periods int
	since   time.Time
	nextLog host.Instant
}

func newTwiceWatch(s *Set) *twiceWatch {
	now := s.host.Clock.Now()
	return &twiceWatch{set: s, began: now, sampled: now}
}

// sample notes the state of the volume, and judges each period at its end.
func (w *twiceWatch) sample() {
	s := w.set
	if datadir.WALOnOwnVolume(s.host) {
		return
	}
	now := s.host.Clock.Now()
	if s.wal.Shortage().Bytes > 0 {
		w.saturated += now.Sub(w.sampled)
	}
	w.sampled = now
	length := now.Sub(w.began)
	if length < twicePeriod {
		return
	}
	twice, written := int64(0), s.Disk().Written
	for _, counter := range s.numbers.WrittenTwice {
		twice += counter.Peek()
	}
	share := float64(twice-w.twice) / float64(max(written-w.written, 1))
	w.judge(length, share)
	w.began, w.twice, w.written, w.saturated = now, twice, written, 0
}

// judge begins, continues or ends the warning after a period.
func (w *twiceWatch) judge(length time.Duration, share float64) {
	s, warned := w.set, w.periods >= twicePeriods
	needed := 1.0
	if warned {
		needed = 0.5
	}
	saturatedShare := w.saturated.Seconds() / length.Seconds()
	if saturatedShare < needed*minSaturatedShare || share < needed*minTwiceShare {
		w.periods = 0
		if warned {
			s.writingTwice.Store(&WritingTwice{})
		}
		return
	}
	if w.periods == 0 {
		w.since = s.host.Clock.Wall().Add(-length)
	}
	w.periods++
	if w.periods < twicePeriods {
		return
	}
	s.writingTwice.Store(&WritingTwice{Since: w.since, Share: share})
	if w.sampled >= w.nextLog {
		w.nextLog = w.sampled.Add(twiceLogEvery)
		s.host.Log.Warn("the disk is saturated by writing small batches twice",
			"remedy", "give the WAL a volume of its own, or raise the producers' batch.size and linger.ms")
	}
}
