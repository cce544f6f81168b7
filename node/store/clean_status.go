package store

import (
	"iter"

	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

// CompactionCounters counts the work of compaction since the node started.
type CompactionCounters struct {
	// Runs counts finished compactions, and Failed those that ended with an error.
	Runs, Failed *host.Counter
	// Removed counts the records that were discarded.
	Removed *host.Counter
}

// CompactionCounters returns the compaction counters.
func (s *Set) CompactionCounters() CompactionCounters { return s.cleaner.counters }

// StuckCompaction is a local partition whose compaction cannot finish.
type StuckCompaction struct {
	ID partition.ID
	// Since is when that began, in Unix milliseconds.
	Since int64
	// Err is the failure of the last run, or what prevents one. If it is nil, Needed more bytes must be free.
	Err    error
	Needed int64
}

// StuckCompactions returns the stuck partitions as of the start of the cleaner's last round.
func (s *Set) StuckCompactions() []StuckCompaction { return *s.cleaner.stuck.Load() }

// CompactionStatus summarizes the local partitions of compacted topics.
type CompactionStatus struct {
	partition.CompactionUsage
	// Dirty is the size of the closed segments that can be compacted, and Due the part in partitions that are due.
	Dirty, Due    int64
	MaxDirtyRatio float64
}

// CompactionStatus returns the current status. The cost is linear in the local partitions and their compacted segments.
func (s *Set) CompactionStatus() CompactionStatus {
	status := CompactionStatus{CompactionUsage: s.partitions.CompactionUsage()}
	for p := range s.compactedPartitions(&settingsCache{}) {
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

func (s *Set) compactedPartitions(cache *settingsCache) iter.Seq[compactedPartition] {
	return func(yield func(compactedPartition) bool) {
		image := s.Catalog()
		own, wall := s.compactionTime()
		for _, shard := range s.shards.Load().All {
			for _, place := range shard.Places() {
				settings := cache.of(s, image, place.Log.ID().Topic)
				if settings.Compaction == nil {
					continue
				}
				p := compactedPartition{shard: shard, log: place.Log, internal: settings.Internal, wall: wall}
				p.view = p.log.View()
				p.backlog = p.view.CompactionBacklog(settings.Compaction.WithClocks(own, wall), wall)
				if !yield(p) {
					return
				}
			}
		}
	}
}

// CompactionBacklog returns the pending compaction work of a local partition; false if it is not hosted here or not compacted.
func (s *Set) CompactionBacklog(id partition.ID) (partition.CompactionBacklog, bool) {
	topic, ok := s.Catalog().TopicByID(id.Topic)
	if !ok || id.Index < 0 || int(id.Index) >= len(topic.Partitions) {
		return partition.CompactionBacklog{}, false
	}
	config := s.o.Settings(s.Catalog(), topic).Compaction
	shard, ok := s.shards.Load().Get(ordered.Int(topic.Partitions[id.Index].Shard))
	if !ok || config == nil {
		return partition.CompactionBacklog{}, false
	}
	place, ok := shard.Held(id)
	if !ok {
		return partition.CompactionBacklog{}, false
	}
	own, wall := s.compactionTime()
	return place.Log.View().CompactionBacklog(config.WithClocks(own, wall), wall), true
}

// compactionTime returns the local time and AgreedWall in milliseconds, as a run would get them.
func (s *Set) compactionTime() (own, wall int64) {
	now := s.host.Clock.Wall()
	return now.UnixMilli(), now.UnixMilli() - s.ClockLead(now).Milliseconds()
}
