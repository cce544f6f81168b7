package shard

import (
	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
)

// Metrics are the metrics of all shards of a node.
type Metrics struct {
	// Metrics counts what the partitions do.
	hosted.Metrics
	// Won and Lost count the leaderships that this node gained and lost. Campaigns counts the elections that it started
	// without waiting for Raft's timeout.
	Won, Lost, Campaigns *host.Counter
	// LostBy divides Lost by the LossCause. nextLossLog is when a loss may be logged again.
	LostBy      [lossCauses]*host.Counter
	nextLossLog *host.Snapshot[host.Instant]
	// Retired counts the replicas that found out that they had lost their log.
	Retired *host.Counter
	// LogFull counts how often requests had to wait because the write-ahead log was full.
	LogFull *host.Counter
	// InflightBytes is the payload size, in bytes, of the entries of all shards that are not applied, or not durable.
	InflightBytes *host.Counter
	// UnwrittenBytes is the size of the entries that leaders may acknowledge before they are durable locally.
	UnwrittenBytes *host.Counter
	// Throttled is for how long leaders have delayed batches for a lagging follower, in nanoseconds, summed over shards.
	Throttled *host.Counter
	// Checkpoints is the duration of checkpoints, and Syncs the duration of their disk sync, in nanoseconds.
	Checkpoints, Syncs *host.Histogram
	// MovePauses has the time for which each partition that this node has taken over was sealed, in nanoseconds.
	MovePauses *host.Histogram
	// Snapshots counts installed snapshots. Filled counts the bytes fetched from other nodes for repair. Linked counts
	// the bytes of migrating partitions that were hard-linked instead of copied.
	Snapshots, Filled, Linked *host.Counter
	// Scrubbed counts the bytes verified by the background scrubber. Damaged counts the segments found corrupt.
	Scrubbed, Damaged *host.Counter
}

// NewMetrics returns zeroed metrics.
func NewMetrics(tasks host.Tasks) *Metrics {
	counter := func() *host.Counter { return host.NewCounter(tasks) }
	m := &Metrics{
		Metrics: hosted.NewMetrics(tasks),
		Won:     counter(), Lost: counter(), Campaigns: counter(), Retired: counter(),
		LogFull: counter(), InflightBytes: counter(),
		Checkpoints: host.NewHistogram(tasks), Syncs: host.NewHistogram(tasks), MovePauses: host.NewHistogram(tasks),
		Snapshots: counter(), Filled: counter(), Linked: counter(), Scrubbed: counter(),
		Damaged: counter(), UnwrittenBytes: counter(), Throttled: counter(),
		nextLossLog: host.NewSnapshot(tasks, new(host.Instant)),
	}
	for cause := range m.LostBy {
		m.LostBy[cause] = counter()
	}
	return m
}
