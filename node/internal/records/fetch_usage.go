package records

import (
	"time"

	"millrace/node/internal/clientusage"
)

// countUsage notes the records of a partition for the client's usage.
//
// Only a backlog counts as old: a consumer at the end of the log is up to date, whatever timestamps the producer sets.
func (f *fetchRun) countUsage(item *fetchItem) {
	usage := &f.req.Client.Usage
	usage.Fetched(item.topic.Name, item.bytes)
	first, last := item.ranges[0], item.ranges[len(item.ranges)-1]
	oldMillis := clientusage.OldAge.Milliseconds()
	backlog := last.Next < f.end(item.view) || item.view.MaxTimestamp-first.Timestamp >= oldMillis
	if !backlog || first.Timestamp <= 0 {
		return
	}
	if age := f.broker.Host.Clock.Wall().UnixMilli() - first.Timestamp; age >= oldMillis {
		usage.FetchedOld(item.topic.Name, item.bytes, time.Duration(age)*time.Millisecond)
	}
}
