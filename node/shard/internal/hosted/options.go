package hosted

import (
	"cmp"
	"time"

	"millrace/internal/base/level"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/partition"
)

// DefaultEntryBytes is the default of Options.EntryBytes.
const DefaultEntryBytes = 1 << 20

// Options are those options of a shard that concern its partitions.
type Options struct {
	// ID is the shard's id; 0 is the catalog.
	ID uint64
	// Partitions has the resources that all partition logs of the node share. It is nil for the catalog's shard.
	Partitions *partition.Shared
	// Keeper, if not nil, may keep the files of dropped partitions.
	Keeper Keeper
	// Space has the kinds of writes that the free disk space allows; nil allows all.
	Space *host.Snapshot[Space]
	// Allowance limits the bytes appended until the next check of free space; nil means no limit.
	Allowance *Allowance
	// Rolls is how many more segments a leader may start for the batches of clients; nil means no limit. One request
	// can roll every partition, so the periodic check of the free inodes would come too late.
	Rolls *host.Counter
	// State limits the state of the partitions; nil means no limit.
	State *StateBudget
	// Rejections remembers the broker's retriable errors for idempotent batches. If nil, the shard creates its own.
	Rejections *batchorder.Table
	// ClockLead returns how far a current reading of the wall clock is known to be ahead. It may be nil.
	ClockLead func(wall time.Time) time.Duration
	// Changes is woken when the status or the set of partitions changes. If nil, the shard creates its own.
	Changes *host.Watchers
	// EntryBytes limits the payload and the descriptors of an entry, each, unless it has a single record. 0 means 1
	// MiB.
	EntryBytes int
	// LargeBatch is the size from which a batch is staged in its segment instead of written to the WAL. 0 means 64 KiB.
	LargeBatch int
	// NoStaging sends all batches through the WAL, whatever their size.
	NoStaging bool
	// Checkpoint, if not nil, requests a checkpoint ahead of the regular schedule.
	Checkpoint func()
	// QueueTrimmed, if not nil, is called on a leader whose log start has passed records that a share group has not
	// finished. It must not block.
	QueueTrimmed func(id partition.ID, group string, records int64)
	// RetentionHold, if not nil, returns the size of a partition up to which retention keeps the unfinished records of
	// a share group; 0 if it does not. It must not block.
	RetentionHold func(id partition.ID, group string) int64
	// TableHold, if not nil, returns the first offset that a partition's table may lack, and whether the local disk is
	// too full to keep records for it. It must not block.
	TableHold func(partition.ID) (needed int64, spaceLow bool)
	// Level is the feature level whose formats are written; nil means the newest.
	Level *host.Snapshot[level.Level]
}

// SetDefaults replaces the zero values that stand for a default.
func (o *Options) SetDefaults(h host.Host) {
	if o.Changes == nil {
		o.Changes = host.NewWatchers(h.Tasks)
	}
	if o.Rejections == nil {
		o.Rejections = batchorder.NewTable(h, nil)
	}
	o.EntryBytes = cmp.Or(o.EntryBytes, DefaultEntryBytes)
	o.LargeBatch = cmp.Or(o.LargeBatch, defaultLargeBatch)
}

// level returns the feature level whose formats this replica writes.
func (o *Options) level() level.Level {
	if o.Level == nil {
		return level.Newest
	}
	return *o.Level.Load()
}

// deletionTime returns the time that decides deletions, given a current reading of the wall clock in milliseconds.
func (o *Options) deletionTime(wall int64) int64 {
	if o.ClockLead == nil {
		return wall
	}
	return wall - o.ClockLead(time.UnixMilli(wall)).Milliseconds()
}

// Environment is what a shard gives to its partitions.
type Environment struct {
	Host    host.Host
	Replica Replica
	Inbox   Inbox
	// Machine is nil except in the catalog's shard.
	Machine  Machine
	Inflight *InflightBytes
	Metrics  *Metrics
}

// Machine is the part of shard.Machine that admission and apply need. The catalog's commands travel as records, like
// everything else.
type Machine interface {
	Apply(index uint64, wall int64, command []byte) (any, error)
	Publish()
	Frees(command []byte, internal bool) bool
}

// Metrics count what the partitions of all shards of a node do.
type Metrics struct {
	// Evicted counts the producer-partition pairs that were discarded because of the limit on producer state.
	Evicted *host.Counter
	// WrittenTwice counts the bytes of batches in the WAL, by their TwiceCause.
	WrittenTwice [twiceCauses]*host.Counter
	// largePartitions is the number of the node's partitions that recently received large batches.
	largePartitions *host.Counter
}

// NewMetrics returns zeroed metrics.
func NewMetrics(tasks host.Tasks) Metrics {
	m := Metrics{Evicted: host.NewCounter(tasks), largePartitions: host.NewCounter(tasks)}
	for cause := range m.WrittenTwice {
		m.WrittenTwice[cause] = host.NewCounter(tasks)
	}
	return m
}
