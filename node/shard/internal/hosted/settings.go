package hosted

import (
	"time"

	"millrace/partition"
)

// Settings is the part of a topic's configuration that a shard needs.
type Settings struct {
	Roll      partition.RollConfig
	Retention partition.RetentionConfig
	// LocalRetention is the retention of local segments whose records are also in the object store; nil keeps them.
	LocalRetention *partition.RetentionConfig
	// TableHoldBytes is how much a partition keeps beyond Retention, or uncompacted, for the topic's table. With 0 it
	// keeps no tombstones for it either.
	TableHoldBytes int64
	// TableWaitMs is for how long after the topic's deletion its purge waits for its table.
	TableWaitMs int64
	// ReadOnly, if not empty, makes appends and log start changes fail. During an active import it is the error
	// message.
	ReadOnly string
	// Compaction is how the partition is compacted, nil when it is not.
	Compaction *partition.CompactionConfig
	// MinInSync is min.insync.replicas; 0 means 1.
	MinInSync int
	// Throttled is set if the topic lists throttled replicas.
	Throttled bool
	// Wants is the intended replication factor of a partition that lost replicas with its previous shard; otherwise 0.
	Wants int
	// Moved is the number of the reassignment that brought the partition into this shard, or 0.
	Moved uint64
	// LossAllowed is unclean.leader.election.enable: the partition may continue without acknowledged records that no
	// available replica has.
	LossAllowed bool
	// Internal is set if only coordinators write to the topic. It may grow when the disk is nearly full.
	Internal bool
	// Holder names the namespace or the topic to which the StateBudget charges the partition.
	Holder string
}

// DefaultSettings returns Kafka's defaults: segments roll at 1 GiB or after a week, and records are retained for a
// week.
func DefaultSettings() Settings {
	const week = int64(7 * 24 * time.Hour / time.Millisecond)
	return Settings{
		Roll:      partition.RollConfig{SegmentBytes: 1 << 30, SegmentMs: week, IndexBytes: 10 << 20},
		Retention: partition.RetentionConfig{RetentionMs: week, RetentionBytes: -1},
	}
}

// Configure sets the settings of a partition for later requests. It may come before the partition is adopted.
func (h *Handle) Configure(p partition.ID, c Settings) {
	c.Roll = c.Roll.Jittered(p)
	h.inbox.Post(func(s *Partitions) { s.configure(p, c) })
}

// ConfigureArrival is Configure for a partition that is about to open after the reassignment c.Moved. It has no effect
// if the partition already has settings for that reassignment or a later one, because those may be newer than c.
func (h *Handle) ConfigureArrival(p partition.ID, c Settings) {
	c.Roll = c.Roll.Jittered(p)
	h.inbox.Post(func(s *Partitions) {
		if s.settings[p].Moved < c.Moved {
			s.configure(p, c)
		}
	})
}

// configure changes the settings of a partition.
func (s *Partitions) configure(id partition.ID, c Settings) {
	s.settings[id] = c
	if p := s.byID[id]; p != nil {
		p.settings = c
		s.o.State.changeHolder(p)
	}
}

// Throttled reports whether the topic of any partition lists throttled replicas.
func (s *Partitions) Throttled() bool {
	for p := range s.all {
		if p.settings.Throttled {
			return true
		}
	}
	return false
}
