package shares

import (
	"fmt"
	"time"

	"millrace/node/config"
	"millrace/node/host"
	"millrace/node/internal/share"
)

const (
	// downloadPatience is how long local records wait for earlier ones from the object store.
	downloadPatience = time.Second
	// avoidFor is how long plans avoid an obstacle before one tries it again.
	avoidFor = time.Second
	// reportFor is how long an obstacle counts after a fetch last met it.
	reportFor = 30 * time.Second
	// warnEvery limits the warnings about one queue.
	warnEvery = time.Minute
)

// obstacle is a failure that keeps some records of a queue from being delivered. The zero value is none.
type obstacle struct {
	reason string
	met    host.Instant
}

func (o obstacle) within(d time.Duration, now host.Instant) bool {
	return o.reason != "" && now < o.met.Add(d)
}

// obstacles is what a leader knows of the failures of a queue.
type obstacles struct {
	// refused is the shard's refusal to store more, and remote a download that fails or stalls.
	refused, remote obstacle
	// corrupt is local data from which an ordered queue cannot read the next keys.
	corrupt obstacle
	// Fetches have waited for downloads in vain from loadingSince to loadingLast.
	loadingSince, loadingLast host.Instant
	warnAt                    host.Instant
	// lockLimitSince is from when the queue has been at its lock limit without a delivery, or 0.
	lockLimitSince host.Instant
	// unreadEarly is set if the records that no fetch has read were not due at the last look. lookAt is the next one.
	unreadEarly bool
	lookAt      host.Instant
}

// noteDownload records what a turn got from the object store.
func (q *ledQueue) noteDownload(t *turn, now host.Instant) {
	o, bad := &q.obstacles, t.badExtent.Len() > 0
	if t.readRemote || bad { // the store responds
		o.remote, o.loadingSince = obstacle{}, 0
	}
	if bad {
		q.state.MarkUnreadable(t.badExtent, now)
		return
	}
	if t.loading == nil {
		return
	}
	if o.loadingSince == 0 || now.Sub(o.loadingLast) > reportFor {
		o.loadingSince = now
	}
	o.loadingLast = now
	// The failure is not quoted: it names the bucket, which those who may describe a group need not know.
	if t.loading.Failure != nil || now.Sub(o.loadingSince) >= downloadPatience {
		o.remote = obstacle{"records in the object store wait for a download that fails or is slow", now}
	}
}

// deliverable returns the part of the log that a plan may use now.
func (q *ledQueue) deliverable(now host.Instant) share.Span {
	view := q.at.Log.View()
	log := share.Span{First: view.LogStart, End: readableEnd(view, q.state.Config().Committed)}
	if q.remote.within(avoidFor, now) {
		log.First = max(log.First, view.LocalStart)
	}
	if applied := q.state.Applied(); applied != nil && q.refused.within(avoidFor, now) {
		log.End = min(log.End, applied.Next)
	}
	return log
}

// nextAttempt returns when plans may stop avoiding an obstacle.
func (q *ledQueue) nextAttempt(now host.Instant) host.Instant {
	next := host.Never
	if _, ok := q.state.FirstUnreadable(); ok {
		next = now.Add(avoidFor)
	}
	for _, each := range []obstacle{q.refused, q.remote} {
		if each.within(avoidFor, now) {
			next = min(next, each.met.Add(avoidFor))
		}
	}
	return next
}

// blocked says why records of a queue are held up, or returns "".
func (q *ledQueue) blocked(now host.Instant) string {
	if reason := q.keysHeld(now); reason != "" {
		return reason
	}
	if reason := q.locksHeld(now); reason != "" {
		return reason
	}
	const stopped = "no new records are delivered: "
	switch {
	case q.state.TooManyRanges() || q.state.TooManyWaiting():
		return fmt.Sprintf(stopped+"too many records wait; %s is %d", config.ShareMaxWaiting, q.state.Config().MaxWaiting)
	case q.refused.within(reportFor, now):
		return stopped + q.refused.reason
	case q.corrupt.within(reportFor, now):
		return q.corrupt.reason
	case q.remote.within(reportFor, now):
		return q.remote.reason + "; " + q.despiteUnreadable("local records go on")
	}
	if offset, ok := q.state.FirstUnreadable(); ok {
		return fmt.Sprintf("records from offset %d on are in an object that is missing, corrupt or archived; "+
			"%s; run `millrace remote check --read`", offset, q.despiteUnreadable("those of other extents go on"))
	}
	return ""
}

// despiteUnreadable says which records pass those that cannot be read. unordered says it for a queue without order.
func (q *ledQueue) despiteUnreadable(unordered string) string {
	if !q.ordered() {
		return unordered
	}
	return fmt.Sprintf("only records whose keys are known go on, which are those below offset %d", q.state.KeysKnown())
}

// keysHeld says why an ordered queue reads no further keys, or returns "".
func (q *ledQueue) keysHeld(now host.Instant) string {
	switch hold, offset := q.state.KeyHold(q.at.Log.View().LogStart, now); hold {
	case share.HoldLimit:
		return fmt.Sprintf("no records from offset %d on are delivered: too many records wait, and the first unfinished one is at offset %d; %s is %d",
			offset, q.state.Applied().Start, config.ShareMaxWaiting, q.state.Config().MaxWaiting)
	case share.HoldMemory:
		return fmt.Sprintf("no records from offset %d on are delivered until earlier ones finish: the waiting records "+
			"fill this partition's share of the broker's memory for keys, %s", offset, config.ShareKeyIndexBytes)
	case share.HoldBarrier:
		return fmt.Sprintf("the keys of the batch at offset %d cannot be read, since it is invalid or over %d MiB when decompressed: "+
			"its records are delivered one at a time, after all earlier records and before all later ones", offset, maxInspected>>20)
	case share.HoldAbsent:
		return fmt.Sprintf("no records after offset %d are delivered until its lock ends or its dead letter is written: "+
			"the log no longer has its key", offset)
	}
	return ""
}

// warnIfBlocked logs and returns the result of blocked.
func (l *leader) warnIfBlocked(q *ledQueue) string {
	reason := q.blocked(l.now)
	if reason == "" {
		return ""
	}
	l.timer = min(l.timer, q.nextAttempt(l.now), l.now.Add(reportFor))
	if l.now >= q.warnAt {
		q.warnAt = l.now.Add(warnEvery)
		l.broker.Host.Log.Warn("records of a share group are held up",
			"group", q.key.Group, "partition", q.at.ID, "reason", reason)
	}
	return reason
}
