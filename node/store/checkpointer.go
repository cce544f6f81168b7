package store

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"millrace/internal/base/limits"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/internal/diskspace"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/repair"
	"millrace/wal"
)

const (
	// pollPressure is how often an idle checkpointer checks whether a checkpoint is due.
	pollPressure = time.Second
	// pollFull is the pause between two attempts to free space in a full WAL.
	pollFull = 20 * time.Millisecond
	// coalesceInterval is the minimum time between a checkpoint and a deferred one (see requestDeferred).
	coalesceInterval = 400 * time.Millisecond
	// erasureSteps limits the calls of wal.Log.Erase in limits.ErasureTime. They are half a minute apart.
	erasureSteps = 40
	// A checkpoint costs about three disk operations per changed partition. So the distance between checkpoints grows
	// by CheckpointBytes for every partitionsPerStep of them, up to a quarter of the WAL's limit. A restart replays
	// that much, so it grows twice as fast only while the disk is saturated.
	partitionsPerStep = 500
	// Fewer than minSpacedPartitions make a checkpoint cheap enough.
	minSpacedPartitions = 128
)

// checkpointer takes all checkpoints of a node, in a task of its own.
type checkpointer struct {
	host    host.Host
	tasks   *background.Tasks
	o       *Options
	wal     *wal.Log
	pair    *datadir.Pair
	keeper  *repair.Keeper
	shards  *host.Snapshot[shardMap]
	space   *diskspace.Monitor
	numbers *shard.Metrics
	// requests holds one element for each request of an immediate checkpoint: a future for the result, or nil if the
	// caller does not wait. Posting wakes waiter.
	requests *host.Queue[*host.Future[error]]
	waiter   host.Waiter
	// written counts the bytes submitted to the WAL since the last checkpoint that included the catalog.
	written *host.Counter
	// blockedShards is the number of shards that wait because the write-ahead log is full.
	blockedShards *host.Counter
	// deferredRequests counts the calls of requestDeferred since the last checkpoint began.
	deferredRequests *host.Counter
	// firstWrites is partition.Shared.FirstWrites when the last checkpoint began.
	firstWrites *host.Counter
}

func newCheckpointer(s *Set) *checkpointer {
	w := s.host.Tasks.NewWaiter()
	return &checkpointer{
		host: s.host, tasks: s.tasks, o: &s.o, wal: s.wal, pair: s.pair, shards: s.shards, space: s.space, numbers: s.numbers,
		requests: host.NewQueue[*host.Future[error]](s.host.Tasks, 1, w), waiter: w, keeper: s.Keeper,
		written: host.NewCounter(s.host.Tasks), blockedShards: host.NewCounter(s.host.Tasks),
		deferredRequests: host.NewCounter(s.host.Tasks), firstWrites: host.NewCounter(s.host.Tasks),
	}
}

// wrote counts bytes submitted to the WAL, and requests a checkpoint when they cross the threshold.
func (c *checkpointer) wrote(n int) {
	enough := c.threshold()
	if after := c.written.Add(int64(n)); after >= enough && after-int64(n) < enough {
		c.request()
	}
}

// threshold returns the number of WAL bytes after which a checkpoint is due. It is lower on a nearly full disk, to keep
// the WAL small, and higher for many partitions.
func (c *checkpointer) threshold() int64 {
	bytes := cmp.Or(c.o.CheckpointBytes, datadir.DefaultLogBytes/checkpointsPerLog)
	if !c.space.Current.Load().Produce {
		return min(bytes, 4<<20)
	}
	if datadir.WALOnOwnVolume(c.host) && c.space.Partitions.Saturated() {
		return max(bytes, c.wal.Pressure().Limit*3/8) // a long WAL costs the saturated volume nothing
	}
	changed := c.space.Partitions.FirstWrites() - c.firstWrites.Peek()
	if c.space.Partitions.Saturated() {
		changed *= 2
	}
	if changed >= minSpacedPartitions {
		return max(bytes, min(bytes+bytes*changed/partitionsPerStep, c.wal.Pressure().Limit/4))
	}
	return bytes
}

// reportFull records that a shard is blocked on a full WAL, and requests a checkpoint to free space.
func (c *checkpointer) reportFull() {
	c.blockedShards.Add(1)
	c.numbers.LogFull.Add(1)
	c.request()
}

// request asks for an immediate checkpoint, without waiting for it.
func (c *checkpointer) request() { c.requests.Post(nil) }

// requestDeferred asks for a checkpoint within coalesceInterval, so that many callers share one disk sync. That
// checkpoint omits the catalog, which would rewrite a topic's entire record for each partition that moved.
func (c *checkpointer) requestDeferred() {
	if c.deferredRequests.Add(1) == 1 {
		c.waiter.Wake()
	}
}

// Checkpoint takes a checkpoint of all shards now and waits for it.
func (s *Set) Checkpoint() error { return s.checkpointer.take(host.Never) }

// take takes a checkpoint of all shards now and waits for it.
func (c *checkpointer) take(deadline host.Instant) error {
	done := host.NewFuture[error](c.host.Tasks)
	if !c.requests.Post(done) {
		return background.ErrStopped
	}
	err, ok := background.AwaitUntil(c.tasks, done, deadline)
	if _, failed := c.tasks.Failed().Try(); !ok && (failed || c.tasks.Stopped()) {
		return c.tasks.Reason()
	} else if !ok {
		return errors.New("checkpoint timed out")
	}
	return err
}

// run takes checkpoints until the node stops: after CheckpointBytes or CheckpointEvery, when the WAL is full, and on
// request. Those that include all shards also pace the erasure of the WAL's obsolete records.
func (c *checkpointer) run() {
	last := c.host.Clock.Now()
	began, lastOfAll, erased := last, last, last
	var asked []*host.Future[error]
	for {
		next := c.host.Clock.Now().Add(pollPressure)
		if c.deferredRequests.Load() > 0 {
			next = last.Add(coalesceInterval)
		}
		c.waiter.WaitUntil(next)
		stuck := c.blockedShards.Load()
		if stuck > 0 {
			// The WAL frees files asynchronously after a checkpoint, and perhaps too few. Pause, so that blocked shards
			// do not cause a busy loop.
			c.blockedShards.Add(-stuck)
			c.host.Clock.Sleep(pollFull)
		}
		var more bool
		asked, more = c.requests.Drain(asked[:0])
		if !more {
			return
		}
		now := c.host.Clock.Now()
		overdue := now.Sub(lastOfAll) >= c.o.CheckpointEvery
		all := overdue || c.wal.Pressure().Full || len(asked) > 0 || c.written.Load() >= c.threshold()
		if all || (now.Sub(last) >= coalesceInterval && c.deferredRequests.Load() > 0) {
			err := c.takeOne(all)
			if err != nil {
				c.tasks.Fail(fmt.Errorf("take a checkpoint: %w", err))
			}
			last = c.host.Clock.Now()
			if all {
				lastOfAll = last
			}
			for _, f := range asked {
				if f != nil {
					f.Set(err)
				}
			}
			if err != nil {
				return
			}
			if all && last.Sub(erased) >= limits.ErasureTime(c.host)/erasureSteps {
				erased = last
				c.wal.Erase(last.Sub(began))
			}
		}
		if stuck > 0 {
			for _, shard := range c.shards.Load().All {
				shard.Nudge()
			}
		}
	}
}

// takeOne checkpoints the shards that have changed, in this order: capture their applied state, wait until its records
// are written to segments, sync the disk, and write the checkpoint to the WAL.
func (c *checkpointer) takeOne(withCatalog bool) error {
	began := c.host.Clock.Now()
	if withCatalog {
		c.written.Add(-c.written.Load())
	}
	c.deferredRequests.Add(-c.deferredRequests.Load())
	c.firstWrites.Add(c.space.Partitions.FirstWrites() - c.firstWrites.Peek())
	var captures []*host.Future[*shard.Captured]
	for id, shard := range c.shards.Load().All {
		if id == 0 && !withCatalog {
			// Each shard's checkpoint is independent of the others. The catalog's entries stay in the WAL until its
			// own.
			continue
		}
		if capture, ok := shard.Capture(); ok {
			captures = append(captures, capture)
		}
	}
	var all []*shard.Captured
	for _, f := range captures {
		captured, ok := background.Await(c.tasks, f)
		switch {
		case !ok:
			return c.tasks.Reason()
		case captured == nil:
			continue
		}
		if err := captured.Collect(); err != nil {
			return diskspace.SegmentWriteError(err)
		}
		all = append(all, captured)
	}
	if len(all) == 0 {
		return nil
	}
	syncing := c.host.Clock.Now()
	if err := c.o.Partitions.Scheduler.Unmetered(c.host.Disk.SyncAll); err != nil {
		// The node stops instead of retrying, because a second sync can succeed without writing the data. Nothing is
		// installed, so the WAL still has the entries, and the next start applies them again.
		return fmt.Errorf("sync the data directory: %w", err)
	}
	c.numbers.Syncs.Observe(int64(c.host.Clock.Now().Sub(syncing)))
	if err := c.keeper.Prepare(all); err != nil {
		return err
	}
	if err := c.keeper.RecordDrops(all); err != nil {
		return err
	}
	if err := c.pair.RecordSync(); err != nil {
		return err
	}
	// Install only after the sync. A checkpoint lets the WAL discard its entries, so a power loss would otherwise lose
	// records that exist only in unsynced segments.
	var installed []*host.Future[struct{}]
	for _, captured := range all {
		installed = append(installed, captured.Install())
	}
	for _, f := range installed {
		if _, ok := background.Await(c.tasks, f); !ok {
			return c.tasks.Reason()
		}
	}
	c.numbers.Checkpoints.Observe(int64(c.host.Clock.Now().Sub(began)))
	return nil
}
