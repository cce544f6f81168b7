package mirror

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/mirror/source"
	"millrace/node/shard"
	"millrace/partition/batch"
	"millrace/partition/history"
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
	session source.Session
	// asked is when the last fetch was sent, and throttled when the source's last throttle time ends, or 0.
	asked, throttled host.Instant
	// connection is the one on which the ready cursors were compared.
	connection uint64
	// confirmed is nil until the current response leads to a deletion.
	confirmed *confirmedLink
}

// cursor is a fetcher's state of one partition.
type cursor struct {
	assignment
	// ready means that the log, with the step in flight, is a prefix of the source that ends at end, and that the source
	// continues it at position. lastEpoch is that of its last batch.
	ready         bool
	end, position int64
	lastEpoch     int32
	// history is the source's, from the log's last offset on. It is empty if the source has none.
	history history.History
	// doubt asks for the full comparison of start.
	doubt bool
	// committed waits for the step in flight; nil without one.
	committed func() error
	// task is the result of a truncation or a comparison in progress; nil without one.
	task *host.Future[error]
	// noEpochs means that the source has no leader epochs for the last batch, which it stores in an old format.
	noEpochs  bool
	gaps      gapGuard
	retention ownRetention
	failures  int
	retryAt   host.Instant
}

func (r *runner) newFetcher(leader string) *fetcher {
	return &fetcher{runner: r, leader: leader, client: r.client(r.group, r.link.Load().Source)}
}

func (f *fetcher) run() {
	for !f.group.Stopped() && f.replan() {
		if ready := f.prepare(); len(ready) > 0 {
			f.fetch(&f.session, f.limits(), ready)
			f.fetchAwaited()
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
	for _, c := range f.cursors {
		if c.task == nil {
			continue
		}
		if err, done := c.task.Try(); done {
			c.task, c.retryAt = nil, f.now().Add(time.Second)
			if err != nil {
				f.retry(c, err)
			}
		}
	}
	if len(f.due()) > 0 {
		f.match()
		f.fetchAwaited()
	}
	for _, c := range f.cursors {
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
	if rate := f.limit(); rate > 0 {
		l.Bytes = int(min(int64(l.Bytes), rate/4+1))
	}
	if slices.ContainsFunc(f.cursors, func(c *cursor) bool { return !c.ready && c.task == nil && c.failures < 3 }) {
		l.Wait /= 10
	}
	return l
}

// fetchPosition returns where the next fetch reads. It leaves out the last epoch where the source could not confirm it: after
// offsets that the source has deleted, and after a batch that it stores in a format without epochs.
func (c *cursor) fetchPosition() source.Position {
	p := source.Position{Partition: c.from, Offset: c.position, LastEpoch: c.lastEpoch}
	skips := c.position > c.end
	converted := c.noEpochs && c.lastEpoch == 0
	if skips || converted {
		p.LastEpoch = -1
	}
	return p
}

// fetch reports whether the partitions have reached the source's ends.
// With a session, they are in the order of cursors.
func (f *fetcher) fetch(session *source.Session, limits source.Limits, ready []*cursor) (caughtUp bool) {
	positions := make([]source.Position, len(ready))
	for i, c := range ready {
		positions[i] = c.fetchPosition()
	}
	f.asked, f.confirmed = f.now(), nil
	response, err := f.client.Fetch(session, limits, positions...)
	if err != nil {
		for _, c := range ready {
			f.retry(c, err)
		}
		return false
	}
	note, throttledUntil := "", f.now().Add(response.Throttle)
	if response.Throttle > 0 { // the request of label may already wait for it
		note, f.throttled = noteQuota, throttledUntil
		f.setNote(ready, note)
	}
	f.label(ready, response)
	if !f.keptConnection() {
		response.Frame.Release()
		return false
	}
	bytes, began := 0, f.now()
	var served []*cursor
	for i, d := range response.Partitions {
		if d != nil && d.Records.Size() > 0 {
			bytes += int(d.Records.Size())
			served = append(served, ready[i])
		}
	}
	allowed := f.limits().Bytes
	outdated := allowed < limits.Bytes && allowed < bytes // the rate was lowered during the fetch
	admitted := !outdated && (bytes == 0 || f.rate.Take(bytes))
	if f.limit() > 0 && f.now().Sub(began) > 10*time.Millisecond {
		note = noteRate
	}
	for i, c := range ready {
		if !admitted || !c.ready {
			continue
		}
		if err := f.take(c, response.Partitions[i], response.Frame, note); err != nil {
			f.retry(c, err)
		}
	}
	caughtUp = slices.EqualFunc(ready, response.Partitions, func(c *cursor, d *wire.FetchResponsePartitionData) bool {
		return d != nil && c.position >= d.HighWatermark
	})
	response.Frame.Release()
	if session != nil {
		f.moveBack(served)
	}
	if left := throttledUntil.Sub(f.now()); left > 0 {
		f.group.Sleep(left)
	}
	return caughtUp
}

func (f *fetcher) setNote(cursors []*cursor, note string) {
	for _, c := range cursors {
		f.update(c.log.ID(), func(p *progress) { p.note = note })
	}
}

// moveBack puts the partitions that have returned records last. A source sends a batch above the partition's limit only for
// the first partition that has any (KIP-74), so each must get to be that one.
func (f *fetcher) moveBack(served []*cursor) {
	rest := served
	f.cursors = append(slices.DeleteFunc(f.cursors, func(c *cursor) bool {
		if len(rest) == 0 || rest[0] != c {
			return false
		}
		rest = rest[1:]
		return true
	}), served...)
}

// config returns the configs of a partition's topic.
func (f *fetcher) config(c *cursor) config.Topic {
	image := f.broker.Store.Catalog()
	if t, ok := image.TopicByID(c.log.ID().Topic); ok {
		return f.broker.TopicConfig(image, t)
	}
	return config.Topic{}
}

// take appends what a response has for a partition. d is nil if it has nothing.
func (f *fetcher) take(c *cursor, d *wire.FetchResponsePartitionData, frame *host.Buffer, note string) error {
	id := c.log.ID()
	confirmed := c.committed != nil // the previous step is awaited here
	if confirmed {
		if err := c.committed(); err != nil {
			return err
		}
		c.committed = nil
	}
	switch {
	case c.log.View().End > c.end: // a step from before the comparison
		return shard.OffsetConflict
	case d == nil:
		f.update(id, func(p *progress) {
			p.note = note
			if confirmed { // under a quota, every step may be followed by an empty response
				p.failure, c.failures = nil, 0
			}
		})
		return nil
	case d.ErrorCode == wire.ErrOffsetOutOfRange || d.DivergingEpoch.EndOffset >= 0:
		c.doubt = true
		return fmt.Errorf("the source does not continue at offset %d", c.position)
	}
	step, err := c.stepOf(d)
	if err != nil {
		return err
	}
	sourceStart := step.LogStart
	if err := f.retain(c, &step); err != nil {
		return err
	}
	if !f.admits(c, &step, d.HighWatermark) {
		f.checkState(c, false)
		return nil
	}
	if v := c.log.View(); step.To > step.From || step.LogStart > v.LogStart || !v.Import.Matched {
		c.committed, err = f.imports.Append(c.number, step, c.lastEpoch, frame)
	}
	if err != nil {
		return err
	}
	f.bytes.Add(int64(len(step.Batches)))
	f.update(id, func(p *progress) {
		p.note = note
		if confirmed || c.committed == nil { // a step that the shard refuses again is no progress
			p.failure, c.failures = nil, 0
			p.confirmed, p.surplus = f.asked, 0
		}
		if step.From > 0 && sourceStart > step.From {
			p.skipped += sourceStart - step.From
		}
		p.advance(f.broker.Host.Clock, c.position, max(step.To, c.position), d.HighWatermark)
		p.findDirectWrites(step.Batches, f.now())
	})
	c.end, c.position = step.To, max(step.To, c.position)
	return nil
}

// stepOf returns the step that a response asks for, and advances lastEpoch.
func (c *cursor) stepOf(d *wire.FetchResponsePartitionData) (shard.Import, error) {
	batches, err := source.Whole(d, c.position)
	step := shard.Import{Log: c.log, From: c.end, To: c.end, Batches: batches, LogStart: min(d.LogStartOffset, c.position), History: c.history}
	if err != nil {
		return step, err
	}
	err = batch.Batches(batches, func(h *batch.Header, one []byte) error {
		if h.BaseOffset < step.To {
			c.doubt = true
			return fmt.Errorf("the source has other records at offset %d", h.BaseOffset)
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
