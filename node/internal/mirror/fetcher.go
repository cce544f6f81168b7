package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/node/shard"
	"millrace/node/tasks"
	"millrace/partition/batch"
)

const (
	fetchWait  = 500 * time.Millisecond
	fetchBytes = 15 << 20 // with its headers, a response fits a buffer of 16 MiB
	// compareTime limits how long comparisons delay the next fetch.
	compareTime = time.Second
)

// fetcher copies the partitions that have one leader at the source. It fetches while the previous response is being committed.
type fetcher struct {
	*runner
	leader  string
	client  *source.Client
	cursors []*cursor
	planned *plan
}

// cursor is a fetcher's state of one partition.
type cursor struct {
	assignment
	// ready means that the log, with the step in flight, is a prefix of the source that ends at end, and that the source
	// continues it at position. lastEpoch is that of its last batch.
	ready         bool
	end, position int64
	lastEpoch     int32
	// doubt asks for a comparison although the source checks each fetch.
	doubt bool
	// committed waits for the step in flight; nil without one.
	committed func() error
	// truncation is the result of a truncation in progress; nil without one.
	truncation *host.Future[error]
	failures   int
	retryAt    host.Instant
}

func (r *runner) newFetcher(leader string) *fetcher {
	return &fetcher{runner: r, leader: leader, client: r.client(r.group, r.link.Load().Source)}
}

func (f *fetcher) run() {
	for !f.group.Stopped() && f.replan() {
		if ready := f.prepare(); len(ready) > 0 {
			f.fetch(ready)
		} else {
			f.group.Sleep(50 * time.Millisecond)
		}
	}
	f.client.Close()
}

// replan follows the runner's plan, and reports whether it has anything for this fetcher.
func (f *fetcher) replan() bool {
	if p := f.plan.Load(); p != f.planned {
		f.planned = p
		fresh := map[assignment]bool{}
		for _, a := range p.byLeader[f.leader] {
			fresh[a] = true
		}
		f.cursors = slices.DeleteFunc(f.cursors, func(c *cursor) bool {
			kept := fresh[c.assignment]
			delete(fresh, c.assignment)
			return !kept
		})
		for _, a := range p.byLeader[f.leader] {
			if fresh[a] {
				f.cursors = append(f.cursors, &cursor{assignment: a})
			}
		}
	}
	return len(f.cursors) > 0
}

// retry has a partition start afresh after a pause.
func (f *fetcher) retry(c *cursor, err error) {
	c.ready, c.committed = false, nil
	c.failures++
	c.retryAt = f.now().Add(tasks.Backoff(f.broker.Host.Random, c.failures, 2*time.Second))
	if errors.Is(err, shard.OffsetConflict) || errors.Is(err, wire.ErrNotLeaderOrFollower) { // a local change of leader
		return
	}
	f.fail(c.log.ID(), err)
}

// prepare returns the partitions to fetch.
func (f *fetcher) prepare() (ready []*cursor) {
	deadline := f.now().Add(compareTime)
	var unreachable error
	for _, c := range f.cursors {
		if c.truncation != nil {
			err, done := c.truncation.Try()
			if !done {
				continue
			}
			if c.truncation, c.retryAt = nil, f.now().Add(time.Second); err != nil {
				f.retry(c, err)
			}
		}
		if now := f.now(); !c.ready && now >= c.retryAt && (now < deadline || unreachable != nil) {
			checked := false
			if unreachable == nil {
				checked, unreachable = f.client.ChecksFetches(c.from)
			}
			if unreachable != nil {
				f.retry(c, unreachable)
			} else if err := f.start(c, checked); err != nil {
				f.retry(c, err)
			}
		}
		if c.ready {
			ready = append(ready, c)
		}
	}
	return ready
}

func (f *fetcher) limits() source.Limits {
	b := f.broker
	l := source.Limits{Bytes: fetchBytes, PartitionBytes: cmp.Or(b.Config.EntryBytes, 1<<20), Wait: fetchWait}
	if b.Budgets.Uploads > 0 {
		l.Bytes = int(b.Budgets.Uploads) / 8
	}
	if rate := f.planned.rate; rate > 0 {
		l.Bytes = int(min(int64(l.Bytes), rate/4+1))
	}
	if slices.ContainsFunc(f.cursors, func(c *cursor) bool { return !c.ready && c.truncation == nil && c.failures < 3 }) {
		l.Wait /= 10
	}
	return l
}

func (f *fetcher) fetch(ready []*cursor) {
	positions := make([]source.Position, len(ready))
	for i, c := range ready {
		if positions[i] = (source.Position{Partition: c.from, Offset: c.position, LastEpoch: c.lastEpoch}); c.position > c.end {
			positions[i].LastEpoch = -1
		}
	}
	response, err := f.client.Fetch(f.limits(), positions...)
	if err != nil {
		for _, c := range ready {
			f.retry(c, err)
		}
		return
	}
	note, bytes, began := "", 0, f.now()
	var last *cursor
	for i, d := range response.Partitions {
		if d != nil && d.Records.Size() > 0 {
			bytes += int(d.Records.Size())
			last = ready[i]
		}
	}
	if response.Throttle > 0 {
		note = noteQuota
	}
	admitted := bytes == 0 || f.rate.Take(bytes)
	if f.planned.rate > 0 && f.now().Sub(began) > 10*time.Millisecond {
		note = noteRate
	}
	for i, c := range ready {
		if !admitted {
			break
		}
		if err := f.take(c, response.Partitions[i], response.Frame, note); err != nil {
			f.retry(c, err)
		}
	}
	response.Frame.Release()
	// A full response has only its first partitions, so the next request begins after them.
	after := slices.Index(f.cursors, last) + 1
	f.cursors = append(f.cursors[after:], f.cursors[:after]...)
	if response.Throttle > 0 {
		f.group.Sleep(response.Throttle)
	}
}

// take appends what a response has for a partition. d is nil if it has nothing.
func (f *fetcher) take(c *cursor, d *wire.FetchResponsePartitionData, frame *host.Buffer, note string) error {
	id, sound := c.log.ID(), c.committed != nil
	if sound {
		if err := c.committed(); err != nil {
			return err
		}
		c.committed = nil
	}
	switch {
	case d == nil:
		f.update(id, func(p *progress) { p.note = note })
		return nil
	case d.ErrorCode == wire.ErrOffsetOutOfRange || d.DivergingEpoch.EndOffset >= 0:
		c.doubt = true
		return fmt.Errorf("the source does not continue at offset %d", c.position)
	}
	step, err := c.stepOf(d)
	if v := c.log.View(); err == nil && (step.To > step.From || step.LogStart > v.LogStart || !v.Import.Matched) {
		c.committed, err = f.imports.Append(c.number, step, c.lastEpoch, frame)
	}
	if err != nil {
		return err
	}
	f.bytes.Add(int64(len(step.Batches)))
	f.update(id, func(p *progress) {
		if p.note = note; sound || c.committed == nil { // a step that the shard refuses again is no progress
			p.failure, c.failures = nil, 0
		}
		if step.From > 0 && step.LogStart > step.From {
			p.skipped += step.LogStart - step.From
		}
		p.advance(f.broker.Host.Clock, c.position, max(step.To, c.position), d.HighWatermark)
	})
	c.end, c.position = step.To, max(step.To, c.position)
	return nil
}

// stepOf returns the step that a response asks for, and advances lastEpoch.
func (c *cursor) stepOf(d *wire.FetchResponsePartitionData) (shard.Import, error) {
	batches, err := source.Whole(d, c.position)
	step := shard.Import{Log: c.log, From: c.end, To: c.end, Batches: batches, LogStart: min(d.LogStartOffset, c.position)}
	if err != nil {
		return step, err
	}
	err = batch.Batches(batches, func(h *batch.Header, one []byte) error {
		if h.BaseOffset < step.To {
			c.doubt = true
			return differsAt(h.BaseOffset)
		}
		// Kafka before 2.1 could write a lower epoch after a higher one. No CRC covers the field.
		step.To, c.lastEpoch = h.LastOffset()+1, max(c.lastEpoch, h.LeaderEpoch)
		batch.StampOffset(one, h.BaseOffset, c.lastEpoch)
		return nil
	})
	if len(batches) == 0 && d.HighWatermark == d.LogStartOffset { // otherwise the first batch may begin before the log start
		step.To = max(step.To, step.LogStart)
	}
	step.LogStart = min(step.LogStart, step.To)
	return step, err
}
