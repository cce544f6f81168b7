package node

import "millrace/internal/api/adminapi"

// Extensions of DescribeLogDirs for the console and for diagnoses.
type (
	// ActivityQuery is the payload that asks a broker for an ActivityReport.
	ActivityQuery = adminapi.ActivityQuery
	// ActivityReport is a broker's recent history, and the traffic and consumers of topics.
	ActivityReport = adminapi.ActivityReport
	// ActivitySample is a broker's totals at one time.
	ActivitySample = adminapi.ActivitySample
	// ActivityLoad is the size and traffic of some partitions.
	ActivityLoad = adminapi.ActivityLoad
)

const (
	// ActivityInterval is the longest time between two samples of a broker that keeps a history.
	ActivityInterval = adminapi.ActivityInterval
	// ActivityFirstBucket is the exponent of the first bucket of ActivitySample.Latency.
	ActivityFirstBucket = adminapi.ActivityFirstBucket
)

// KeepHistory makes the broker sample its totals, and keep them for an hour. Call it at most once, right after Start.
func (b *Broker) KeepHistory() { partsOf(b).features.activity.KeepHistory() }
