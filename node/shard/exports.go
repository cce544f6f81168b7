package shard

import (
	"iter"

	"millrace/node/host"
	"millrace/node/internal/statememory"
	"millrace/node/shard/internal/entry"
	"millrace/node/shard/internal/hosted"
	"millrace/partition"
	"millrace/wal"
)

// This file gives the rest of the node the names that the methods of a Shard use from its internal packages.

// Requests and their results; see package hosted.
type (
	Result      = hosted.Result
	Pending     = hosted.Pending
	Times       = hosted.Times
	ClientBatch = hosted.ClientBatch
	Origin      = hosted.Origin
	Condition   = hosted.Condition
	Ticket      = hosted.Ticket
	Transaction = hosted.Transaction
	Marker      = hosted.Marker
	Import      = hosted.Import
)

// Errors of requests; see package hosted.
const (
	OffsetConflict   = hosted.OffsetConflict
	AbandonedMessage = hosted.AbandonedMessage
)

// NewOrigin returns the Origin of a new connection.
func NewOrigin(tasks host.Tasks) *Origin { return hosted.NewOrigin(tasks) }

// Partitions, their settings and their upkeep; see package hosted.
type (
	Place         = hosted.Place
	Settings      = hosted.Settings
	Traffic       = hosted.Traffic
	TrafficCounts = hosted.TrafficCounts
	LogEnd        = hosted.LogEnd
	Lack          = hosted.Lack
	Expired       = hosted.Expired
	RetentionKind = hosted.RetentionKind
	Keeper        = hosted.Keeper
	Orphan        = hosted.Orphan
	TwiceCause    = hosted.TwiceCause
)

// The two retentions of a topic.
const (
	LogRetention   = hosted.LogRetention
	LocalRetention = hosted.LocalRetention
)

// DefaultSettings returns Kafka's defaults.
func DefaultSettings() Settings { return hosted.DefaultSettings() }

// Limits on disk space and on the state of partitions; see package hosted.
type (
	Space          = hosted.Space
	Allowance      = hosted.Allowance
	StateBudget    = hosted.StateBudget
	StateKind      = hosted.StateKind
	PartitionState = hosted.PartitionState
)

// The kinds of state that a StateBudget limits, and their number.
const (
	ProducerState = hosted.ProducerState
	SegmentState  = hosted.SegmentState
	AbortedState  = hosted.AbortedState
	ExtentState   = hosted.ExtentState
	QueueState    = hosted.QueueState
	StateKinds    = hosted.StateKinds
)

// NewAllowance returns an Allowance that is unlimited until the first Set.
func NewAllowance(tasks host.Tasks) *Allowance { return hosted.NewAllowance(tasks) }

// NewStateBudget returns a budget for walBytes of checkpoints and, unless it is nil, an account of memory.
func NewStateBudget(t host.Tasks, walBytes int64, memory *statememory.Account) *StateBudget {
	return hosted.NewStateBudget(t, walBytes, memory)
}

// The migration of a partition between shards; see packages entry and hosted.
type (
	Stage       = entry.Stage
	Passage     = entry.Passage
	Seal        = hosted.Seal
	Outgoing    = hosted.Outgoing
	StateCounts = hosted.StateCounts
)

// The stages of a migration.
const (
	Open     = entry.Open
	Expected = entry.Expected
	Sealed   = entry.Sealed
	Incoming = entry.Incoming
	Arrived  = entry.Arrived
)

// CountState returns the summary of a partition's state.
func CountState(s *partition.StateImage) StateCounts { return hosted.CountState(s) }

// The directories of partitions, and of the files of deleted segments; see package entry.
const (
	PartitionsDir = entry.PartitionsDir
	SparesDir     = entry.SparesDir
)

// Directories returns the directory names, below PartitionsDir, of the partitions in a recovered shard's checkpoint.
func Directories(recovered wal.RecoveredShard) iter.Seq[string] { return entry.Directories(recovered) }

// PartitionOfKey returns the partition whose state record in the WAL has a key, or false for another key.
func PartitionOfKey(key string) (partition.ID, bool) { return entry.PartitionOfKey(key) }

// IsDirectory reports whether name has the form of a partition directory's name.
func IsDirectory(name string) bool {
	_, _, ok := ParseDirectory(name)
	return ok
}

// ParseDirectory returns the partition and its Place.Home in the name of a partition's directory.
func ParseDirectory(name string) (id partition.ID, home uint64, ok bool) {
	return entry.ParseDirectory(name)
}
