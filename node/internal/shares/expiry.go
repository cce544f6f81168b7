package shares

import (
	"fmt"
	"time"

	"millrace/node/config"
	"millrace/node/internal/share"
	"millrace/partition"
)

// losesJob reports whether a call releases a job with a delay during which retention may delete it.
func (l *leader) losesJob(q *ledQueue, call *acknowledgeCall) bool {
	if call.Times.Delay == nil || *call.Times.Delay == 0 {
		return false
	}
	offset, returns := q.state.FirstReturning(string(call.Member), call.Acks, l.now)
	return returns && l.expiresWithin(q, offset, *call.Times.Delay)
}

// renewsBeyondRetention reports whether retention may delete a job during the chosen lock of its renewal.
func (l *leader) renewsBeyondRetention(q *ledQueue, acks []share.Ack, lock time.Duration) bool {
	return lock > 0 && l.expiresWithin(q, acks[0].First, lock)
}

// locksBeyondRetention is renewsBeyondRetention for the records of a plan.
func (l *leader) locksBeyondRetention(q *ledQueue, plan share.Plan, lock time.Duration) bool {
	return lock > 0 && len(plan.Deliveries) > 0 && l.expiresWithin(q, plan.Deliveries[0].First, lock)
}

// expiresWithin reports whether retention by time may delete an unfinished record within some time from now.
func (l *leader) expiresWithin(q *ledQueue, offset int64, d time.Duration) bool {
	b, view := l.broker, q.at.Log.View()
	t, exists := q.image.TopicByID(q.key.Topic)
	if !exists {
		return false
	}
	retention := b.ConfiguredSettings(q.image, t).Retention.RetentionMs
	hold := b.RetentionHold(q.image, q.key.Group, t).Effective
	if retention < 0 || bytesFrom(view, offset) < hold {
		return false
	}
	return b.Host.Clock.Wall().Add(d).UnixMilli()-retentionTime(view, offset) > retention
}

// retentionTime returns the time from which retention counts for an offset: the latest of its segment or extent.
func retentionTime(view *partition.View, offset int64) int64 {
	if offset < view.LocalStart {
		return view.RemoteTime(offset)
	}
	rolled, segment := view.SegmentsFrom(offset)
	if len(rolled) > 0 {
		segment = rolled[0]
	}
	if segment.MaxTimestamp < 0 {
		return segment.LastWall
	}
	return segment.MaxTimestamp
}

// delayRefusal returns the message for a release that losesJob has refused.
func (r *request) delayRefusal() string {
	return fmt.Sprintf("the topic's retention may delete the job before a delay of %v ends, so it stays locked: "+
		"choose a shorter delay, or raise the topic's retention.ms; the group's %s helps only up to the topic's %s",
		*r.times.Delay, config.ShareRetentionHold, config.ShareMaxHold)
}
