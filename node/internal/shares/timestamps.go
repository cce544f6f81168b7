package shares

import (
	"time"

	"millrace/node/host"
	"millrace/node/internal/share"
	"millrace/partition/batch"
)

const (
	// maxDelay keeps the due time of any timestamp within the range of an Instant.
	maxDelay = 100 * 365 * 24 * time.Hour
	// maxDrift is how far the wall clock may move against the monotonic clock before due times follow it.
	maxDrift = 50 * time.Millisecond
	// scanBytes and scanRecords limit one scanAhead.
	scanBytes   = 4 << 20
	scanRecords = 32 << 10
)

// wallClock converts the timestamps of a queue to instants.
type wallClock struct {
	// millis is the wall time at now, and zero that at instant 0. zero changes only when the wall clock jumps, so that
	// equal timestamps get equal due times and merge.
	millis, zero int64
	now          host.Instant
}

// readWallClock updates a queue's clock, and its due times if the wall clock has jumped.
func (l *leader) readWallClock(q *ledQueue) {
	c, clock := &q.clock, l.broker.Host.Clock
	c.millis, c.now = clock.Wall().UnixMilli(), clock.Now()
	zero := c.millis - c.now.Sub(0).Milliseconds()
	if jump := time.Duration(zero-c.zero) * time.Millisecond; jump.Abs() > maxDrift {
		c.zero = zero
		q.state.WallClockJumped(jump, l.now)
	}
}

// due returns the instant of a timestamp that lies ahead. It is after now.
func (c wallClock) due(timestamp int64) host.Instant {
	ahead := min(timestamp-c.millis, maxDelay.Milliseconds())
	// The added millisecond covers the rounding of zero, which would cause a read just before the timestamp.
	if due := host.Instant(0).Add(time.Duration(c.millis+ahead+1-c.zero) * time.Millisecond); due > c.now {
		return due
	}
	return c.now.Add(time.Duration(ahead) * time.Millisecond)
}

// early reports whether a record with a timestamp must wait.
func (item *fetchItem) early(timestamp int64) bool {
	return item.config.ByTimestamp && timestamp > item.clock.millis
}

func (item *fetchItem) delay(s share.Span, timestamp int64) {
	item.read.Delay(s, item.clock.due(timestamp))
	item.delayed++
}

// scanAhead notes the early records that follow a plan, so that a backlog is passed in large steps however few records
// a client asks for. It ignores errors: the fetch that plans those records meets them again.
func (f *fetch) scanAhead(item *fetchItem) {
	from := item.plan.Deliveries[len(item.plan.Deliveries)-1].End
	log := item.queue.at.Log
	r, err := log.ReadSpan(from, log.View().End, scanBytes, true, item.config.Committed)
	if err != nil {
		return
	}
	defer r.Release()
	aborted := item.aborted(r, from)
	_ = r.Batches(from, func(h *batch.Header, load loader) error {
		end := h.LastOffset() + 1
		switch {
		case !item.early(h.MaxTimestamp) || h.Control() || item.delayed >= scanRecords:
			return nil
		case isAborted(h, aborted):
			return nil
		case oneTimestamp(h):
			item.delay(share.Span{First: max(h.BaseOffset, from), End: end}, h.MaxTimestamp)
			return nil
		}
		b, err := load()
		if err != nil {
			return err
		}
		_, err = f.service.selectRecords(b, end, func(offset, timestamp int64) bool {
			if offset >= from && item.early(timestamp) && item.delayed < scanRecords {
				item.delay(share.Span{First: offset, End: offset + 1}, timestamp)
			}
			return false
		})
		return err
	})
}
