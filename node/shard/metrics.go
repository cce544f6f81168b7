package shard

import "millrace/node/host"

// Times records when a request passed each stage of the write path. A stage that was not reached or not measured is
// zero.
type Times struct {
	// Proposed is when the request became part of an entry, Durable when the entry was durable locally. Committed is
	// when it was known to be durable on a majority, Applied when readers could see it.
	Proposed, Durable, Committed, Applied host.Instant
}

// Traffic counts what clients have produced to and fetched from a partition on this node since it started.
type Traffic struct {
	BytesIn, RecordsIn, BatchesIn   *host.Counter
	BytesOut, RecordsOut, RangesOut *host.Counter
	// FailedProduces counts the batches that the log rejected, and FailedFetches the reads that failed on a storage error.
	FailedProduces, FailedFetches *host.Counter
	// Limit applies to what is produced or imported.
	Limit WriteLimit

	// collected has the values at the last call of Collect.
	collected TrafficCounts
}

// TrafficCounts has values of the counters of Traffic.
type TrafficCounts struct {
	BytesIn, RecordsIn, BatchesIn   int64
	BytesOut, RecordsOut, RangesOut int64
	FailedProduces, FailedFetches   int64
}

func newTraffic(tasks host.Tasks) *Traffic {
	counter := func() *host.Counter { return host.NewCounter(tasks) }
	return &Traffic{
		BytesIn: counter(), RecordsIn: counter(), BatchesIn: counter(),
		BytesOut: counter(), RecordsOut: counter(), RangesOut: counter(),
		FailedProduces: counter(), FailedFetches: counter(), Limit: newWriteLimit(tasks),
	}
}

// Collect returns what was counted since its last call. Calls must not overlap.
func (t *Traffic) Collect() TrafficCounts {
	increase := func(c *host.Counter, collected *int64) int64 {
		before := *collected
		*collected = c.Load()
		return *collected - before
	}
	c := &t.collected
	return TrafficCounts{
		BytesIn: increase(t.BytesIn, &c.BytesIn), RecordsIn: increase(t.RecordsIn, &c.RecordsIn), BatchesIn: increase(t.BatchesIn, &c.BatchesIn),
		BytesOut: increase(t.BytesOut, &c.BytesOut), RecordsOut: increase(t.RecordsOut, &c.RecordsOut), RangesOut: increase(t.RangesOut, &c.RangesOut),
		FailedProduces: increase(t.FailedProduces, &c.FailedProduces), FailedFetches: increase(t.FailedFetches, &c.FailedFetches),
	}
}

// Add adds other counts.
func (c *TrafficCounts) Add(other TrafficCounts) {
	c.BytesIn += other.BytesIn
	c.RecordsIn += other.RecordsIn
	c.BatchesIn += other.BatchesIn
	c.BytesOut += other.BytesOut
	c.RecordsOut += other.RecordsOut
	c.RangesOut += other.RangesOut
	c.FailedProduces += other.FailedProduces
	c.FailedFetches += other.FailedFetches
}

// Metrics are the metrics of all shards of a node.
type Metrics struct {
	// Won and Lost count the leaderships that this node gained and lost. Campaigns counts the elections that it started
	// without waiting for Raft's timeout.
	Won, Lost, Campaigns *host.Counter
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
	// Evicted counts the producer-partition pairs that were discarded because of the limit on producer state.
	Evicted *host.Counter
	// Scrubbed counts the bytes verified by the background scrubber. Damaged counts the segments found corrupt.
	Scrubbed, Damaged *host.Counter
	// WrittenTwice counts the bytes of batches in the WAL, by their TwiceCause.
	WrittenTwice [twiceCauses]*host.Counter
}

// NewMetrics returns zeroed metrics.
func NewMetrics(tasks host.Tasks) *Metrics {
	counter := func() *host.Counter { return host.NewCounter(tasks) }
	m := &Metrics{
		Won: counter(), Lost: counter(), Campaigns: counter(), Retired: counter(), LogFull: counter(), InflightBytes: counter(),
		Checkpoints: host.NewHistogram(tasks), Syncs: host.NewHistogram(tasks), MovePauses: host.NewHistogram(tasks),
		Snapshots: counter(), Filled: counter(), Linked: counter(), Evicted: counter(), Scrubbed: counter(),
		Damaged: counter(), UnwrittenBytes: counter(), Throttled: counter(),
	}
	for cause := range m.WrittenTwice {
		m.WrittenTwice[cause] = counter()
	}
	return m
}
