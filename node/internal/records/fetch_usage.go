package records

import (
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/catalog"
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

// noteReads records the day of the last read for the topics of a fetch.
//
// A consumer that waits for records depends on its topic, so it counts even if none arrive. A mirror waits for every
// topic that it copies, used or not, so it counts only with records.
func (f *fetchRun) noteReads() {
	if f.image.Uses.Len() == 0 {
		return
	}
	isMirror := f.req.ClientID == adminapi.MirrorClientID
	var noted *catalog.Topic
	for i := range f.items {
		item := &f.items[i]
		reads := item.code == wire.ErrNone && (item.bytes > 0 || !isMirror)
		if reads && item.topic != nil && item.topic != noted {
			f.broker.NoteRead(f.image, item.topic.ID)
			noted = item.topic
		}
	}
}
