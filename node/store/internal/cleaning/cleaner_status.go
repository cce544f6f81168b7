package cleaning

import (
	"iter"

	"millrace/internal/base/ordered"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
)

// Counters counts the work of compaction since the node started.
type Counters struct {
	// Runs counts finished compactions, and Failed those that ended with an error.
	Runs, Failed *host.Counter
	// Removed counts the records that were discarded.
	Removed *host.Counter
}

// Counters returns the counters.
func (c *Cleaner) Counters() Counters { return c.counters }

// StuckCompaction is a local partition whose compaction cannot finish.
type StuckCompaction struct {
	ID partition.ID
	// Since is when that began, in Unix milliseconds.
	Since int64
	// Err is the failure of the last run, or what prevents one. If it is nil, Needed more bytes must be free.
	Err    error
	Needed int64
}

// Stuck returns the stuck partitions as of the start of the cleaner's last round.
func (c *Cleaner) Stuck() []StuckCompaction { return *c.stuck.Load() }

// Status summarizes the local partitions of compacted topics.
type Status struct {
	partition.CompactionUsage
	// Dirty is the size of the closed segments that can be compacted, and Due the part in partitions that are due.
	Dirty, Due    int64
	MaxDirtyRatio float64
}

// Status returns the current status. The cost is linear in the local partitions and their compacted segments.
func (c *Cleaner) Status() Status {
	status := Status{CompactionUsage: c.o.Partitions.CompactionUsage()}
	for p := range c.compactedPartitions(&settingsCache{}) {
		status.Dirty += p.backlog.Dirty
		status.MaxDirtyRatio = max(status.MaxDirtyRatio, p.backlog.Ratio())
		if p.backlog.DirtyDue {
			status.Due += p.backlog.Dirty
		}
	}
	return status
}

// compactedPartition is a local partition of a compacted topic, with its state at the time wall.
type compactedPartition struct {
	shard    *shard.Shard
	log      *partition.Log
	internal bool
	wall     int64
	view     *partition.View
	backlog  partition.CompactionBacklog
}

func (c *Cleaner) compactedPartitions(cache *settingsCache) iter.Seq[compactedPartition] {
	return func(yield func(compactedPartition) bool) {
		image := c.o.Node.Catalog()
		own, wall := c.compactionTime()
		for _, shard := range c.o.Shards.Load().All {
			for _, place := range shard.Places() {
				settings := cache.of(c.o, image, place.Log.ID().Topic)
				if settings.Compaction == nil {
					continue
				}
				p := compactedPartition{shard: shard, log: place.Log, internal: settings.Internal, wall: wall}
				p.view = p.log.View()
				holds := c.o.compactionHolds(image, shard, p.log.ID(), &settings)
				config := settings.Compaction.WithClocks(own, wall).WithHolds(p.view, holds)
				p.backlog = p.view.CompactionBacklog(config, wall)
				if !yield(p) {
					return
				}
			}
		}
	}
}

// Backlog returns the pending compaction work of a local partition; false if it is not hosted here or not compacted.
func (c *Cleaner) Backlog(id partition.ID) (partition.CompactionBacklog, bool) {
	topic, ok := c.o.Node.Catalog().TopicByID(id.Topic)
	if !ok || id.Index < 0 || int(id.Index) >= len(topic.Partitions) {
		return partition.CompactionBacklog{}, false
	}
	config := c.o.Settings(c.o.Node.Catalog(), topic).Compaction
	shard, ok := c.o.Shards.Load().Get(ordered.Int(topic.Partitions[id.Index].Shard))
	if !ok || config == nil {
		return partition.CompactionBacklog{}, false
	}
	place, ok := shard.Held(id)
	if !ok {
		return partition.CompactionBacklog{}, false
	}
	own, wall := c.compactionTime()
	view := place.Log.View()
	return view.CompactionBacklog(config.WithClocks(own, wall).WithHolds(view, c.Holds(shard, id)), wall), true
}

// compactionTime returns the local time and AgreedWall in milliseconds, as a run would get them.
func (c *Cleaner) compactionTime() (own, wall int64) {
	now := c.o.Host.Clock.Wall()
	return now.UnixMilli(), now.UnixMilli() - c.o.Node.ClockLead(now).Milliseconds()
}
