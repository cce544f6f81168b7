package hosted

import "millrace/node/host"

// Traffic counts what clients have produced to and fetched from a partition on this node since it started.
type Traffic struct {
	BytesIn, RecordsIn, BatchesIn   *host.Counter
	BytesOut, RecordsOut, RangesOut *host.Counter
	// FailedProduces counts the batches that the log rejected, and FailedFetches the reads that failed on a storage
	// error.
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
		BytesIn:        increase(t.BytesIn, &c.BytesIn),
		RecordsIn:      increase(t.RecordsIn, &c.RecordsIn),
		BatchesIn:      increase(t.BatchesIn, &c.BatchesIn),
		BytesOut:       increase(t.BytesOut, &c.BytesOut),
		RecordsOut:     increase(t.RecordsOut, &c.RecordsOut),
		RangesOut:      increase(t.RangesOut, &c.RangesOut),
		FailedProduces: increase(t.FailedProduces, &c.FailedProduces),
		FailedFetches:  increase(t.FailedFetches, &c.FailedFetches),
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
