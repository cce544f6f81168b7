package cleaning

import (
	"errors"
	"time"

	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/partition"
)

const (
	// reclaimTimeout limits the wait for the deletion of replaced files, which a slow consumer can delay.
	reclaimTimeout = 10 * time.Second
	reclaimPoll    = 5 * time.Millisecond
)

// errLogChanged means that the shard did not install compacted files.
var errLogChanged = errors.New("the log changed during compaction")

// cleanRun is the compaction of one partition.
type cleanRun struct {
	compactedPartition
	// skipDirty is partition.CompactOptions.SkipDirty. alone keeps other runs from sharing the free space.
	skipDirty, alone bool
	// safe is partition.CompactOptions.Safe.
	safe int64
	// awaitsSource is set if the source of a mirrored topic has not confirmed the run.
	awaitsSource bool
	// stats and err are the outcome; both are nil if there was nothing to compact.
	stats *partition.CompactStats
	err   error
	took  time.Duration
}

// clean compacts one partition, in any task. sharing is the number of concurrent compactions, which divide the memory,
// the I/O rate and the free space.
func (c *Cleaner) clean(r *cleanRun, sharing int) {
	id, began := r.log.ID(), c.o.Host.Clock.Now()
	if !c.o.Node.AwaitClock() {
		return
	}
	begun, ok := r.shard.BeginCompaction(id, c.Holds(r.shard, id)...)
	if !ok {
		return
	}
	run, ok := background.Await(c.o.Tasks, begun)
	if !ok || run == nil {
		return
	}
	space := &compactionSpace{o: c.o, internal: r.internal, sharing: int64(sharing)}
	o := partition.CompactOptions{
		MapBytes: max(c.config().Memory/int64(sharing), 1), SkipDirty: r.skipDirty, Space: space,
		Pace:    func(bytes int) bool { return c.pace(bytes, sharing) },
		Install: func(step *partition.Compaction) error { return c.installStep(r, step, space) },
	}
	o.MergeMs = c.o.mergeMs(id.Topic)
	place, held := r.shard.Held(id)
	if run.Expired() && held && place.Stage == shard.Open {
		o.Safe = min(c.o.keepTombstones(id, c.safeOffset(r.shard, id)), run.HeldFrom())
	}
	if run.Futile(o) {
		run.Abandon()
		return
	}
	if !c.sourcePermits(id.Topic, run) {
		r.awaitsSource = true
		run.Abandon()
		return
	}
	r.safe = o.Safe
	r.err = run.Run(o)
	stats := run.Stats()
	if r.err == nil {
		r.err = c.submit(r, run)
	}
	r.stats, r.took = &stats, c.o.Host.Clock.Now().Sub(began)
}

// pace throttles a compaction to its share of the current rate limit. It returns false if the node is stopping.
func (c *Cleaner) pace(bytes, sharing int) bool {
	return c.o.Tasks.PaceBy(bytes*sharing, func() int64 { return c.config().Rate })
}

// installStep installs a part of a run's output. The files that it replaces are deleted while the next step is written.
func (c *Cleaner) installStep(r *cleanRun, step *partition.Compaction, space *compactionSpace) error {
	space.Reclaim()
	if err := c.submit(r, step); err != nil {
		return err
	}
	if c.o.Node.TakeCheckpoint() != nil {
		return partition.ErrEnded
	}
	if r.log.View().Compacting { // the shard is being stopped or replaced, and has no checkpoints
		return errLogChanged
	}
	return nil
}

// SourceCompaction asks the source of a mirrored topic how it compacts that topic now. It returns nil if the source
// does not compact it, or does not respond.
type SourceCompaction func(*catalog.Image, *catalog.Topic) *partition.CompactionConfig

// sourcePermits reports whether the source of a topic, if it has one, allows a run that has chosen its records. It
// precedes the work, because the cleaner cannot wait for one mirror as it does for the controller.
func (c *Cleaner) sourcePermits(topic catalog.ID, run *partition.Compaction) bool {
	image := c.o.Node.Catalog()
	x := image.Importing(topic)
	if x == nil || x.Kind != catalog.Mirrored || c.o.SourceCompaction == nil {
		return true
	}
	t, stored := image.StoredTopic(topic)
	return stored && run.PermittedBy(c.o.SourceCompaction(image, t))
}

// confirm returns an error unless the current configs and holds allow what a run has removed. It waits for a
// controller, so that an outage does not waste the work.
func (c *Cleaner) confirm(r *cleanRun, run *partition.Compaction) error {
	policy, err := c.policies.await()
	if err != nil {
		return partition.ErrEnded
	}
	settings, _ := c.o.settingsUnder(policy, r.log.ID().Topic)
	tableNeedsTombstones := c.o.keepTombstones(r.log.ID(), r.safe) < r.safe
	holds := c.o.compactionHolds(policy.Image, r.shard, r.log.ID(), &settings)
	if tableNeedsTombstones || !run.Honors(holds) || !run.PermittedBy(settings.Compaction) {
		return errLogChanged
	}
	return nil
}

// submit passes the compacted files to the shard, which installs them unless the log or its configs have changed.
func (c *Cleaner) submit(r *cleanRun, run *partition.Compaction) error {
	if err := c.confirm(r, run); err != nil {
		run.Abandon()
		return err
	}
	response, ok := r.shard.TakeCompaction(r.log.ID(), run)
	if !ok {
		run.Abandon()
		return partition.ErrEnded
	}
	taken, ok := background.Await(c.o.Tasks, response)
	switch {
	case !ok:
		return partition.ErrEnded
	case !taken:
		return errLogChanged
	}
	return nil
}

// compactionSpace is the partition.CompactionSpace of one run.
type compactionSpace struct {
	o        *Options
	internal bool
	sharing  int64
	// pinned is set once Reclaim has timed out, so that a file which stays open delays the run only once.
	pinned bool
}

func (c *compactionSpace) Fits(bytes int64) bool {
	return bytes*c.sharing <= c.o.Space.CompactionRoom(c.internal)
}

func (c *compactionSpace) Reclaim() {
	clock := c.o.Host.Clock
	deadline := clock.Now().Add(reclaimTimeout)
	for !c.pinned && c.o.Partitions.CompactionUsage().Replaced > 0 && !c.o.Tasks.Stopped() {
		clock.Sleep(reclaimPoll)
		c.pinned = clock.Now() > deadline
	}
}
