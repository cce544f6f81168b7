// Package limits declares fixed sizes that a simulated host may lower, so that a small run exceeds them (decision 77).
//
// They are not configs: on any other host each has its production value. All brokers of a simulated cluster must have
// the same values. Decoders accept the production values on every host, so no format depends on a lowered limit.
package limits

import (
	"time"

	"millrace/node/host"
	"millrace/partition/history"
)

// Limit is one such size.
type Limit struct {
	// Name is its key in plan files.
	Name string
	// Min is the lowest value with which the code works.
	Min, Production int
}

var (
	// TailBytes is the size of a read of a partition's newest records for a reassignment. It also limits what is left
	// to copy of all partitions that are sealed together.
	TailBytes = Limit{"TailBytes", 1, 1 << 20}
	// TailReads is the lag, in such reads, above which a reassignment copies segment files again.
	TailReads = Limit{"TailReads", 1, 64}
	// StateBytes is the size of the chunks in which a reassignment sends producer and queue state.
	StateBytes = Limit{"StateBytes", 1, 256 << 10}
	// RepairBytes limits how much of a segment one repair call requests.
	RepairBytes = Limit{"RepairBytes", 1, 4 << 20}
	// CatchUpBytes is the lag in a shard from which a returning follower may copy segments instead of the Raft log.
	CatchUpBytes = Limit{"CatchUpBytes", 1, 4 << 20}
	// VerifiedBytes is the unit in which a segment from before the last start is verified on its first read.
	VerifiedBytes = Limit{"VerifiedBytes", 1 << 10, 1 << 20}
	// FrameBytes limits a frame between brokers. Small messages are packed into frames of about 64 KiB.
	FrameBytes = Limit{"FrameBytes", 96 << 10, 128 << 20}
	// Leaderships limits the lineage of a shard. Vote requests carry all of it, at about 13 bytes for each leadership.
	Leaderships = Limit{"Leaderships", 2, 128}
	// HistorySpans limits the history of a partition.
	HistorySpans = Limit{"HistorySpans", 3, history.MaxSpans}
	// ExpiredProducers limits the expired producers whose next sequences a partition keeps.
	ExpiredProducers = Limit{"ExpiredProducers", 16, 4096}
	// WholeCheckpointBytes is the size of a partition's state up to which every checkpoint stores all of it.
	WholeCheckpointBytes = Limit{"WholeCheckpointBytes", 16, 2 << 10}
	// MinStateBytes is the budget for the partitions' state that a broker has however small its WAL is.
	MinStateBytes = Limit{"MinStateBytes", 64 << 10, 2 << 20}
	// ExportedGroups limits the groups in the lag metrics, since clients can create any number.
	ExportedGroups = Limit{"ExportedGroups", 1, 2_000}
	// ExportedOffsets limits the partitions and topics of groups in those metrics.
	ExportedOffsets = Limit{"ExportedOffsets", 1, 5_000}
	// ErasureMillis is the time in which deleted data leaves a broker's files. The steps take fixed fractions of it.
	ErasureMillis = Limit{"ErasureMillis", 1_000, 20 * 60_000}
)

// All returns every limit.
func All() []Limit {
	return []Limit{
		TailReads, TailBytes, StateBytes, RepairBytes, VerifiedBytes, FrameBytes, Leaderships, HistorySpans,
		ExportedGroups, ExportedOffsets, WholeCheckpointBytes, MinStateBytes, CatchUpBytes, ErasureMillis,
		ExpiredProducers,
	}
}

// lowering is an optional interface of a host.Tasks, which the simulator implements. Its methods do not yield.
type lowering interface {
	Limit(name string) (value int, lowered bool)
	Reach(state string)
}

// On returns the limit's value on a host.
func (l Limit) On(h host.Host) int {
	if simulated, ok := h.Tasks.(lowering); ok {
		if value, lowered := simulated.Limit(l.Name); lowered {
			return value
		}
	}
	return l.Production
}

// ErasureTime returns ErasureMillis on a host.
func ErasureTime(h host.Host) time.Duration {
	return time.Duration(ErasureMillis.On(h)) * time.Millisecond
}

// Reach reports to a simulated host that the limit has taken effect.
func (l Limit) Reach(h host.Host) {
	if simulated, ok := h.Tasks.(lowering); ok {
		simulated.Reach(l.Counter())
	}
}

// Counter returns the name under which the simulator counts the calls of Reach.
func (l Limit) Counter() string { return "(limits) reached " + l.Name }
