package shares

import (
	"time"

	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/partition/queue"
)

// skipReported is how long the cluster's health mentions that a queue has started after existing records.
const skipReported = time.Hour

// firstReceive lets HTTP workers know that a new queue has started after existing records. Users of Kafka's clients
// expect that default, so a queue that only they have asked for is not reported.
type firstReceive struct {
	// overHTTP is set once a request without a session has asked for the queue.
	overHTTP bool
	// skipped counts the offsets that no response has reported yet.
	skipped int64
}

// reportSkipped returns the count for the response to a fetch without a session.
func (r *firstReceive) reportSkipped() int64 {
	skipped := r.skipped
	*r = firstReceive{overHTTP: true}
	return skipped
}

// noteSkipped follows the opening of a queue at the offset that share.auto.offset.reset has selected.
func (l *leader) noteSkipped(q *ledQueue) {
	applied := q.state.Applied()
	skipped := applied.Start - q.at.Log.View().LogStart
	if !q.overHTTP || skipped <= 0 {
		return
	}
	q.skipped = skipped
	if l.service.skipsOnPurpose(q.image, q.key.Group) {
		return
	}
	f := l.failuresOf(q.key)
	if f.skippedIn != applied.Epoch {
		f.skipped, f.skippedIn = streak{}, applied.Epoch
	}
	f.skipped.add(skipped, skipReported, l.now)
	if f.skipped.report(l.now) {
		l.broker.Host.Log.Warn("a share group has started after existing records",
			"group", q.key.Group, "partition", q.at.ID, "records", skipped)
	}
	l.failuresChanged = true
}

// skipsOnPurpose reports whether an operator has configured a group to start after the first record.
func (s *Service) skipsOnPurpose(image *catalog.Image, group string) bool {
	g := groupConfig(s.broker, image, group)
	return g.Overrides(config.ShareOffsetReset) && !g.OffsetReset().Earliest
}

// stillSkipped returns the skipped offsets that health should mention. A reset ends that, since it begins a new epoch.
func (s *Service) stillSkipped(image *catalog.Image, f *jobFailures) int64 {
	skipped := f.skipped.reported(s.broker.Host.Clock.Now())
	unchanged := func(q *queue.Queue) bool { return q.Epoch == f.skippedIn }
	if skipped == 0 || s.skipsOnPurpose(image, f.group) || !s.hostsQueue(f.group, f.topic, unchanged) {
		return 0
	}
	return skipped
}
