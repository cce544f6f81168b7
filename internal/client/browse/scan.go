package browse

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/admin"
	"millrace/internal/client/logread"
	"millrace/internal/system/ctxtime"
)

// scan is a search's state in one partition.
type scan struct {
	partition int32
	// low and high enclose the offsets that have not been searched.
	low, high int64
	// queue has the matches that have not been reported, in the order of reporting.
	queue []Match
	// failures counts the fetches that have failed in a row.
	failures int
	// reached is the timestamp of the record at which the search has stopped, or zero before the first.
	reached time.Time

	// The current window reaches from "from" to "to", and has been read up to next. width is the size that it was planned with.
	from, next, to, width int64
	// found and scanned are the window's matches and its number of records. ahead counts those that precede "from".
	found          []Match
	scanned, ahead Counts
	// edge becomes reached when the window closes.
	edge time.Time
}

const (
	// roundBytes is what one round should read at most, and roundMatches what it may keep.
	roundBytes   = 32 << 20
	roundMatches = 5000
	// A partition is given up after maxFailures fetches, which are retryPause apart.
	maxFailures = 10
	retryPause  = 200 * time.Millisecond
	maxWorkers  = 4
)

// hungry reports whether the next round reads the partition.
func (c *scan) hungry() bool { return len(c.queue) == 0 && c.low < c.high && c.failures < maxFailures }

// recordBytes estimates the size of a record.
func (s *Search) recordBytes() int64 { return (s.bytes+256)/(s.records+1) + 16 }

// round reads the next window of the partitions that a match waits for, or else of each that has no match waiting.
func (s *Search) round(ctx context.Context, wanted int, byteLimit int64) error {
	scans := s.awaited
	if len(scans) == 0 {
		scans = slices.DeleteFunc(slices.Clone(s.scans), func(c *scan) bool { return !c.hungry() })
	}
	if len(scans) == 0 {
		return nil
	}
	keep := max(min(wanted, roundMatches/len(scans)), 1)
	widest := max(min(roundBytes, (byteLimit-s.bytes)/2)/s.recordBytes()/int64(len(scans)), 1)
	for _, c := range scans {
		c.width = min(max(c.width*8, int64(keep)), widest)
		width := min(c.width, c.high-c.low)
		c.from = c.low
		if s.backward() {
			c.from = c.high - width
		}
		c.next, c.to, c.found, c.scanned, c.ahead = c.from, c.from+width, nil, Counts{}, Counts{}
	}
	var err error
	// A round may exceed the limit by its own size, so that even a small budget completes a window.
	for open := slices.Clone(scans); len(open) > 0 && err == nil && s.bytes < byteLimit+roundBytes; {
		err = s.step(ctx, open, keep)
		open = slices.DeleteFunc(open, func(c *scan) bool { return c.next >= c.to || c.failures >= maxFailures })
	}
	for _, c := range scans {
		s.closeWindow(c)
	}
	return err
}

// closeWindow queues a window's matches. Going backward, a window that was not read to its end has to be read again.
func (s *Search) closeWindow(c *scan) {
	before := c.high - c.low
	switch {
	case !s.backward():
		c.low = min(c.next, c.to)
	case c.next >= c.to:
		c.high = c.from
		slices.Reverse(c.found)
		for i := range c.found {
			c.found[i].after = c.scanned.minus(c.found[i].after.plus(oneRecord))
		}
		c.scanned = c.scanned.minus(c.ahead)
	default:
		return
	}
	c.queue, c.reached = c.found, c.edge
	s.totals.Counts = s.totals.plus(c.scanned)
	s.totals.Covered += before - (c.high - c.low)
}

// outcome is the result of examining one partition's part of a response.
type outcome struct {
	bytes, records int64
	reasons        Reasons
	err            error
}

// step fetches once for each scan, and examines the partitions in parallel.
func (s *Search) step(ctx context.Context, scans []*scan, keep int) error {
	responses := s.source.fetchClassifiable(ctx, scans, s.recordBytes())
	if err := ctx.Err(); err != nil {
		return err
	}
	outcomes, workers := make([]outcome, len(scans)), make(chan struct{}, min(runtime.GOMAXPROCS(0), maxWorkers))
	var running sync.WaitGroup
	for i, c := range scans {
		workers <- struct{}{}
		running.Go(func() {
			defer func() {
				if cause := recover(); cause != nil { // a decoder's panic on a user's record must not stop the broker
					outcomes[i].err = fmt.Errorf("reading partition %d from offset %d: %v", c.partition, c.next, cause)
				}
				<-workers
			}()
			outcomes[i] = s.examine(ctx, c, responses[c.partition], keep)
		})
	}
	running.Wait()
	var failed []*scan
	for i, o := range outcomes {
		s.bytes, s.records = s.bytes+o.bytes, s.records+o.records
		s.reasons.add(o.reasons)
		switch {
		case o.err == nil:
			scans[i].failures = 0
		case kerr.IsRetriable(o.err) || errors.Is(o.err, kerr.OffsetOutOfRange):
			failed = append(failed, scans[i])
		default:
			return o.err
		}
	}
	if failed == nil {
		return nil
	}
	return s.prepareRetry(ctx, failed)
}

// prepareRetry looks for new leaders, and for records that retention has removed since the search opened.
func (s *Search) prepareRetry(ctx context.Context, failed []*scan) error {
	var partitions []int32
	for _, c := range failed {
		c.failures++
		partitions = append(partitions, c.partition)
	}
	if err := ctxtime.Sleep(ctx, retryPause); err != nil {
		return err
	}
	if err := s.source.locate(ctx); err != nil {
		return err
	}
	starts, err := s.source.offsets(ctx, partitions, logread.LogStart)
	for _, c := range failed {
		if start := starts[c.partition]; start > c.next {
			c.low = min(start, c.high)
			c.from, c.next, c.to = max(c.from, c.low), c.low, max(c.to, c.low)
		}
	}
	return err
}

// examine advances a window by one response, and keeps the matches that will be reported first.
func (s *Search) examine(ctx context.Context, c *scan, f fetched, keep int) (o outcome) {
	if f.Stalled() {
		return outcome{err: kerr.LeaderNotAvailable}
	}
	d := s.source.newDecoder(ctx)
	defer d.Release()
	records, next, err := s.source.classify(d, f, c.next)
	if err != nil {
		return outcome{err: admin.TopicError{Topic: s.Topic, Err: err}}
	}
	for _, r := range records {
		o.bytes += int64(size(r.Record))
	}
	o.records = int64(len(records))
	matcher, before := newMatcher(ctx, s.decoder, &s.Query), c.scanned
	for _, r := range records {
		if r.Offset >= c.to {
			break
		}
		matched, err := matcher.matches(r.Record)
		o.reasons, o.err = matcher.tally.Reasons, err
		if err != nil {
			return o
		}
		if !s.backward() || c.scanned.Scanned == 0 {
			c.edge = r.Timestamp
		}
		c.next, c.scanned = r.Offset+1, before.plus(matcher.tally.Counts)
		if !matched {
			continue
		}
		m := s.newMatch(ctx, r)
		m.after = c.scanned.minus(oneRecord)
		switch c.found = append(c.found, m); {
		case !s.backward() && len(c.found) == keep:
			c.to = c.next
		case len(c.found) > keep:
			c.edge = c.found[0].Timestamp.Time
			c.from, c.ahead, c.found = c.found[0].Offset+1, c.found[0].after.plus(oneRecord), c.found[1:]
		}
	}
	c.next = max(c.next, next)
	return o
}

func size(r *kgo.Record) int {
	n := len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return n
}
