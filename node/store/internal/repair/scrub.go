package repair

import (
	"errors"
	"slices"
	"time"

	"millrace/node/host"
	"millrace/node/internal/scrub"
	"millrace/node/shard"
	"millrace/partition"
)

// suspectSegment is a segment that a reader or a peer has reported as corrupt.
type suspectSegment struct {
	id               partition.ID
	base, generation int64
}

// Scrubber is the task that reads and verifies all local segments.
type Scrubber struct {
	o      *Options
	waiter host.Waiter
	// suspects are segments reported as corrupt. They are verified before the regular scan continues.
	suspects *host.Queue[suspectSegment]
	progress *host.Snapshot[scrub.Progress]
}

// NewScrubber returns a scrubber that queues suspects until Start.
func NewScrubber(o *Options) *Scrubber {
	w := o.Host.Tasks.NewWaiter()
	return &Scrubber{
		o: o, waiter: w, suspects: host.NewQueue[suspectSegment](o.Host.Tasks, 256, w),
		progress: host.NewSnapshot(o.Host.Tasks, &scrub.Progress{}),
	}
}

// Start starts the task.
func (c *Scrubber) Start() { c.o.Tasks.StartWith("scrub", c.waiter, c.run) }

// Age returns the time since the last complete scrub ended, or -1 s if none is known.
func (c *Scrubber) Age() time.Duration {
	completed := c.progress.Peek().CompletedMs
	age := c.o.Host.Clock.Wall().Sub(time.UnixMilli(completed))
	if completed == 0 || age < 0 { // a time in the future is from a wrong clock
		return -time.Second
	}
	return age
}

// Suspect queues a segment for verification. Any task may call it. It never blocks, and drops the report if the queue
// is full.
func (c *Scrubber) Suspect(id partition.ID, base, generation int64) {
	c.suspects.TryPut(suspectSegment{id, base, generation})
}

const (
	// The first scrub begins ScrubEvery/firstScrubDivisor after startup. Otherwise a node that restarts more often than
	// ScrubEvery would never be scrubbed. An unfinished one continues after resumeScrubAfter at the latest.
	firstScrubDivisor = 24
	resumeScrubAfter  = time.Minute
	// saveScrubEvery is how much of a scrub a crash may repeat, besides one segment.
	saveScrubEvery = time.Minute
)

// run verifies all segments every ScrubEvery at a limited rate, and suspect segments at once.
func (c *Scrubber) run(w host.Waiter) {
	next := host.Never
	c.progress.Store(new(scrub.Load(c.o.Host.Disk)))
	if c.o.ScrubEvery > 0 {
		delay := c.o.ScrubEvery / firstScrubDivisor
		if c.progress.Peek().Unfinished {
			delay = min(delay, resumeScrubAfter)
		}
		next = c.o.Host.Clock.Now().Add(delay)
	}
	for !c.o.Tasks.Stopped() {
		w.WaitUntil(next)
		c.verifySuspects()
		if now := c.o.Host.Clock.Now(); now >= next && !c.o.Tasks.Stopped() {
			next = now.Add(c.o.ScrubEvery)
			c.checkAll()
		}
	}
}

func (c *Scrubber) verifySuspects() {
	suspects, _ := c.suspects.Drain(nil)
	for i, d := range suspects {
		if slices.Contains(suspects[:i], d) || c.o.Tasks.Stopped() {
			continue
		}
		for _, shard := range c.o.Shards.Load().All { // a moving partition may be in two shards
			if place, ok := shard.Held(d.id); ok {
				_ = c.verify(scrubbedLog{shard, place.Log}, d.base, d.generation, &scrub.Pace{}) // it logs errors
			}
		}
	}
}

type scrubbedLog struct {
	shard *shard.Shard
	log   *partition.Log
}

// logs returns the local replicas in the order of a scrub, and their total size.
func (c *Scrubber) logs() (all []scrubbedLog, bytes int64) {
	for _, shard := range c.o.Shards.Load().All {
		for _, place := range shard.Places() {
			all = append(all, scrubbedLog{shard, place.Log})
			bytes += place.Log.View().Bytes
		}
	}
	slices.SortStableFunc(all, func(a, b scrubbedLog) int { return a.log.ID().Compare(b.log.ID()) })
	return all, bytes
}

// current returns the replica that has the files now. A pass takes days, in which a partition may change its shard.
func (c *Scrubber) current(l scrubbedLog) scrubbedLog {
	if !l.log.View().Dropped {
		return l
	}
	for _, shard := range c.o.Shards.Load().All {
		if place, ok := shard.Held(l.log.ID()); ok {
			return scrubbedLog{shard, place.Log}
		}
	}
	return l
}

// checkAll verifies every segment that an unfinished scrub has not covered.
func (c *Scrubber) checkAll() {
	clock := c.o.Host.Clock
	all, bytes := c.logs()
	pace, resumed := scrub.NewPace(c.o.ScrubRate, bytes), *c.progress.Peek()
	began, found, p := clock.Now(), 0, resumed
	saved := began
	for _, l := range all {
		l = c.current(l)
		files, _ := l.log.Files() // a dropped log has none
		for _, file := range files {
			if resumed.Covers(l.log.ID(), file.End) {
				continue
			}
			c.verifySuspects()
			err := c.verify(l, file.Base, file.Generation, &pace)
			switch {
			case c.o.Tasks.Stopped():
				c.publish(p)
				return
			case errors.Is(err, partition.ErrCorrupt):
				found++
			case err != nil:
				p.Skipped = true
			}
			p.Unfinished, p.Partition, p.Offset = true, l.log.ID(), file.End
			if now := clock.Now(); now.Sub(saved) >= saveScrubEvery {
				saved = now
				c.publish(p)
			}
		}
	}
	if !p.Skipped {
		p.CompletedMs = clock.Wall().UnixMilli()
	}
	c.publish(scrub.Progress{CompletedMs: p.CompletedMs})
	c.o.Host.Log.Info("scrub finished", "damaged segments", found, "took", clock.Now().Sub(began).Round(time.Second))
}

func (c *Scrubber) publish(p scrub.Progress) {
	c.progress.Store(&p)
	if !c.o.Space.Current.Load().Produce {
		return
	}
	if err := p.Save(c.o.Host.Disk); err != nil {
		c.o.Limited.Warn("cannot save the progress of the scrub", "error", err)
	}
}

// verify checks one segment. If it is corrupt, verify has the shard hide and repair it.
func (c *Scrubber) verify(l scrubbedLog, base, generation int64, pace *scrub.Pace) error {
	clock := c.o.Host.Clock
	err := l.log.Verify(base, generation, func(bytes int) bool {
		c.o.Metrics.Scrubbed.Add(int64(bytes))
		if delay := pace.Delay(bytes, clock.Now()); delay > 0 {
			clock.Sleep(delay)
		}
		return !c.o.Tasks.Stopped()
	})
	c.handleResult(l, base, generation, err)
	return err
}

// handleResult logs a failed verification, and reports a corrupt segment to its shard. Any task may call it.
func (c *Scrubber) handleResult(l scrubbedLog, base, generation int64, err error) {
	switch {
	case errors.Is(err, partition.ErrCorrupt):
		c.o.Metrics.Damaged.Add(1)
		c.o.Host.Log.Error(
			"segment is corrupt; taking it offline and repairing it from its valid batches and other replicas",
			"error", err)
		l.shard.MarkDamaged(l.log.ID(), base, generation)
	case err != nil:
		c.o.Host.Log.Warn("cannot verify a segment", "error", err)
	}
}
