package node

import "millrace/node/internal/activity"

// Extensions of DescribeLogDirs for the console and for diagnoses.
type (
	// ActivityQuery is the payload that asks a broker for an ActivityReport.
	ActivityQuery = activity.Query
	// ActivityReport is a broker's recent history, and the traffic and consumers of topics.
	ActivityReport = activity.Report
	// ActivitySample is a broker's totals at one time.
	ActivitySample = activity.Sample
	// ActivityLoad is the size and traffic of some partitions.
	ActivityLoad = activity.Load
)

const (
	// ActivityInterval is the longest time between two samples of a broker that keeps a history.
	ActivityInterval = activity.Interval
	// ActivityFirstBucket is the exponent of the first bucket of ActivitySample.Latency.
	ActivityFirstBucket = activity.FirstBucket
)

// KeepHistory makes the broker sample its totals, and keep them for an hour. Call it at most once, right after Start.
func (b *Broker) KeepHistory() { partsOf(b).features.activity.KeepHistory() }
