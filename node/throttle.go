package node

import (
	"math"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/quota"
)

// throttling is what the quotas say about a call.
type throttling struct {
	// pause is how long the client is told to pause; rest how long the connection takes nothing after the answer. They differ
	// for a produce, whose pause began when it was read.
	pause, rest time.Duration
	// worked is the time that the read task has spent on the call, without its waits.
	worked time.Duration
}

// limit finds the quota that holds for the call.
func (q *quotas) limit(c *call, kind quota.Kind) (quota.Limit, bool) {
	if c.own {
		return quota.Limit{}, false
	}
	table := q.set.Catalog().Quotas
	if table.Len() == 0 {
		return quota.Limit{}, false
	}
	return quota.Find(table, kind, strings.TrimPrefix(c.who.User(), "User:"), c.clientID)
}

// begin runs the first stage of a staged route, and takes its time when a quota asks for it.
func (q *quotas) begin(c *call) {
	if _, timed := q.limit(c, quota.Request); timed {
		began := c.now()
		defer func() { c.throttling.worked = c.now().Sub(began) - c.waited }()
	}
	c.finish = c.route.begin(c.broker, c, c.message)
}

// chargeProduce charges a produce when it is read, and pauses the connection at once. What the client has sent behind it
// waits.
func (q *quotas) chargeProduce(c *call) {
	if l, ok := q.limit(c, quota.Produce); ok {
		defer c.endWait(c.beginWait())
		c.throttling.pause = q.ask(l, float64(len(c.Frame.Bytes())+4), false).pause
		c.Connection.Pause(c.throttling.pause)
	}
}

// mostFetched is how many bytes a fetch may answer.
func (q *quotas) mostFetched(c *call) int64 {
	if l, ok := q.limit(c, quota.Fetch); ok {
		defer c.endWait(c.beginWait())
		return q.fetchSize(l)
	}
	return math.MaxInt64
}

// mayFetch charges records that were found. When they are too many for now it charges nothing, and they are not to be sent.
func (q *quotas) mayFetch(c *call, bytes int64) bool {
	l, ok := q.limit(c, quota.Fetch)
	if !ok || bytes == 0 {
		return true
	}
	defer c.endWait(c.beginWait())
	throttled := c.client.throttledFetches
	v := q.visit(l, func(book *quota.Book, now host.Instant) (v verdict) {
		v.passes, v.pause = book.TryFetch(now, l, float64(bytes), throttled)
		return v
	})
	if c.client.throttledFetches++; v.passes {
		c.client.throttledFetches = 0
	}
	c.throttling.throttle(v.pause)
	return v.passes
}

// throttle pauses the client with the answer.
func (t *throttling) throttle(pause time.Duration) {
	t.pause, t.rest = max(t.pause, pause), max(t.rest, pause)
}

// settle charges the time that the call took, puts the pause into the answer, and returns how long the connection rests.
// Answers that cannot tell a pause are exempt; a produce without an answer is not.
func (q *quotas) settle(c *call, answer wire.Message) time.Duration {
	told, tells := answer.(wire.Throttled)
	if tells || answer == nil {
		if l, ok := q.limit(c, quota.Request); ok {
			worked := c.throttling.worked + c.ready.Sub(c.begun) - c.waited
			if c.route.begin != nil {
				worked = c.throttling.worked // the rest is waiting
			}
			c.throttling.throttle(q.ask(l, 100*worked.Seconds(), false).pause)
		}
	}
	if pause := c.throttling.pause; pause > 0 && tells {
		told.Throttle(int32((pause + time.Millisecond - 1) / time.Millisecond))
	}
	return c.throttling.rest
}

// mayChange charges partitions that the call makes or deletes, or refuses it. Clients know the error for that from a version
// on; for older ones the change is made, and they pause afterwards.
func (q *quotas) mayChange(c *call, partitions int, strictFrom int16) bool {
	l, ok := q.limit(c, quota.Mutation)
	if !ok || partitions <= 0 {
		return true
	}
	defer c.endWait(c.beginWait())
	v := q.ask(l, float64(partitions), c.Version >= strictFrom)
	c.throttling.throttle(v.pause)
	return v.passes
}

// quotaExceeded is Kafka's message for THROTTLING_QUOTA_EXCEEDED.
const quotaExceeded = "The throttling quota has been exceeded."
