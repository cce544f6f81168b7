package store

import (
	"errors"
	"fmt"
	"time"

	"millrace/node/host"
	"millrace/node/shard"
	"millrace/wal"
)

const (
	// pollPressure is how often the checkpointer looks at the write-ahead log when nobody wakes it.
	pollPressure = time.Second
	// pollFull is the time between two attempts to free a part of a log that is full.
	pollFull = 20 * time.Millisecond
	// gatherFor is the least time from a checkpoint to the next one that can wait.
	gatherFor = 400 * time.Millisecond
)

// checkpointer takes all checkpoints of a node, in a task of its own.
type checkpointer struct {
	*tasks
	o       *Options
	wal     *wal.Log
	shards  *host.Snapshot[running]
	space   *space
	numbers *shard.Numbers
	// asked are those who wait for a checkpoint, nil for who does not; waiter is woken by it.
	asked  *host.Queue[*host.Future[error]]
	waiter host.Waiter
	// written counts the bytes given to the write-ahead log since the last checkpoint.
	written *host.Counter
	// stuck is the number of shards that wait because the write-ahead log is full.
	stuck *host.Counter
	// gathered counts who has asked for a checkpoint that can wait, since the last one began.
	gathered *host.Counter
}

func newCheckpointer(s *Set) *checkpointer {
	w := s.host.Tasks.NewWaiter()
	return &checkpointer{
		tasks: s.tasks, o: &s.o, wal: s.wal, shards: s.shards, space: s.space, numbers: s.numbers,
		asked: host.NewQueue[*host.Future[error]](s.host.Tasks, 1, w), waiter: w,
		written: host.NewCounter(s.host.Tasks), stuck: host.NewCounter(s.host.Tasks), gathered: host.NewCounter(s.host.Tasks),
	}
}

// wrote counts bytes given to the write-ahead log, and wakes the checkpointer when there are enough.
func (c *checkpointer) wrote(n int) {
	enough := c.enough()
	if after := c.written.Add(int64(n)); after >= enough && after-int64(n) < enough {
		c.soon()
	}
}

// enough is after how many bytes a checkpoint is due. On a nearly full disk the write-ahead log has to do with little.
func (c *checkpointer) enough() int64 {
	if c.space.now.Load().Produce {
		return c.o.CheckpointBytes
	}
	return min(c.o.CheckpointBytes, 4<<20)
}

// full notes that a shard waits for space in the write-ahead log.
func (c *checkpointer) full() {
	c.stuck.Add(1)
	c.numbers.LogFull.Add(1)
	c.soon()
}

// soon has a checkpoint taken.
func (c *checkpointer) soon() { c.asked.Post(nil) }

// shortly has a checkpoint of the partitions taken within gatherFor, so that one sync of the disk serves many who ask. The catalog is
// left out, since it writes a topic whole when one partition has moved.
func (c *checkpointer) shortly() {
	if c.gathered.Add(1) == 1 {
		c.waiter.Wake()
	}
}

// Checkpoint takes a checkpoint of all shards now and waits for it.
func (s *Set) Checkpoint() error { return s.checkpointer.take(host.Never) }

// take takes a checkpoint of all shards now and waits for it.
func (c *checkpointer) take(deadline host.Instant) error {
	done := host.NewFuture[error](c.host.Tasks)
	if !c.asked.Post(done) {
		return errStopped
	}
	err, ok := awaitUntil(c.tasks, done, deadline)
	if _, failed := c.failed.Try(); !ok && (failed || c.stopped()) {
		return c.reason()
	} else if !ok {
		return errors.New("checkpoint timed out")
	}
	return err
}

// run is the task. It takes a checkpoint when enough was written, when enough time has passed, when the write-ahead log is
// full, and when somebody asks.
func (c *checkpointer) run() {
	last := c.host.Clock.Now()
	lastOfAll := last
	var asked []*host.Future[error]
	for {
		next := c.host.Clock.Now().Add(pollPressure)
		if c.gathered.Load() > 0 {
			next = last.Add(gatherFor)
		}
		c.waiter.WaitUntil(next)
		stuck := c.stuck.Load()
		if stuck > 0 { // the log frees its files soon after a checkpoint, and not always all that is hoped for
			c.stuck.Add(-stuck)
			c.host.Clock.Sleep(pollFull)
		}
		var more bool
		if asked, more = c.asked.Drain(asked[:0]); !more {
			return
		}
		now := c.host.Clock.Now()
		all := now.Sub(lastOfAll) >= c.o.CheckpointEvery || c.wal.Pressure().Full || len(asked) > 0 || c.written.Load() >= c.enough()
		if all || now.Sub(last) >= gatherFor && c.gathered.Load() > 0 {
			err := c.takeOne(all)
			if err != nil {
				c.fail(fmt.Errorf("take a checkpoint: %w", err))
			}
			if last = c.host.Clock.Now(); all {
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
		}
		if stuck > 0 {
			for _, shard := range c.shards.Load().All {
				shard.Nudge()
			}
		}
	}
}

// takeOne takes one checkpoint of the shards that changed. The order is what makes it sound: note what was
// applied, have all of it in the segments, sync them, and only then say so in the write-ahead log.
func (c *checkpointer) takeOne(withCatalog bool) error {
	began := c.host.Clock.Now()
	if withCatalog {
		c.written.Add(-c.written.Load())
	}
	c.gathered.Add(-c.gathered.Load())
	var captures []*host.Future[*shard.Captured]
	for id, shard := range c.shards.Load().All {
		if id == 0 && !withCatalog {
			continue
		}
		if capture, ok := shard.Capture(); ok {
			captures = append(captures, capture)
		}
	}
	var all []*shard.Captured
	for _, f := range captures {
		captured, ok := await(c.tasks, f)
		switch {
		case !ok:
			return c.reason()
		case captured == nil:
			continue
		}
		if err := captured.Collect(); err != nil {
			return err
		}
		all = append(all, captured)
	}
	if len(all) == 0 {
		return nil
	}
	syncing := c.host.Clock.Now()
	if err := c.host.Disk.SyncAll(); err != nil {
		return fmt.Errorf("sync the data directory: %w", err)
	}
	c.numbers.Syncs.Observe(int64(c.host.Clock.Now().Sub(syncing)))
	var installed []*host.Future[struct{}]
	for _, captured := range all {
		installed = append(installed, captured.Install())
	}
	for _, f := range installed {
		if _, ok := await(c.tasks, f); !ok {
			return c.reason()
		}
	}
	c.numbers.Checkpoints.Observe(int64(c.host.Clock.Now().Sub(began)))
	return nil
}
