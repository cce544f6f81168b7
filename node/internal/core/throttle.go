package core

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
func (q *Quotas) limit(c *Request, kind quota.Kind) (quota.Limit, bool) {
	if c.internal {
		return quota.Limit{}, false
	}
	table := q.set.Catalog().Quotas
	if table.Len() == 0 {
		return quota.Limit{}, false
	}
	return quota.Find(table, kind, strings.TrimPrefix(c.Principal.User(), "User:"), c.ClientID)
}

// begin runs the first stage of a staged route, and takes its time when a quota asks for it.
func (q *Quotas) begin(c *Request) {
	if _, timed := q.limit(c, quota.Request); timed {
		began := c.Now()
		defer func() { c.throttling.worked = c.Now().Sub(began) - c.Waited }()
	}
	c.finish = c.route.begin(c, c.message)
}

// ChargeProduce charges a produce when it is read, and pauses the connection at once. What the client has sent behind it
// waits.
func (q *Quotas) ChargeProduce(c *Request) {
	if l, ok := q.limit(c, quota.Produce); ok {
		defer c.EndWait(c.BeginWait())
		c.throttling.pause = q.ask(l, float64(len(c.Frame.Bytes())+4), false).pause
		c.Connection.Pause(c.throttling.pause)
	}
}

// MaxFetchBytes is how many bytes a fetch may answer.
func (q *Quotas) MaxFetchBytes(c *Request) int64 {
	if l, ok := q.limit(c, quota.Fetch); ok {
		defer c.EndWait(c.BeginWait())
		return q.fetchSize(l)
	}
	return math.MaxInt64
}

// AdmitFetch charges records that were found. When they are too many for now it charges nothing, and they are not to be sent.
func (q *Quotas) AdmitFetch(c *Request, bytes int64) bool {
	l, ok := q.limit(c, quota.Fetch)
	if !ok || bytes == 0 {
		return true
	}
	defer c.EndWait(c.BeginWait())
	throttled := c.Client.throttledFetches
	v := q.visit(l, func(book *quota.Book, now host.Instant) (v verdict) {
		v.passes, v.pause = book.TryFetch(now, l, float64(bytes), throttled)
		return v
	})
	if c.Client.throttledFetches++; v.passes {
		c.Client.throttledFetches = 0
	}
	c.throttling.throttle(v.pause)
	return v.passes
}

// throttle pauses the client with the answer.
func (t *throttling) throttle(pause time.Duration) {
	t.pause, t.rest = max(t.pause, pause), max(t.rest, pause)
}

// finishRequest charges the time that the call took, puts the pause into the answer, and returns how long the connection rests.
// Answers that cannot tell a pause are exempt; a produce without an answer is not.
func (q *Quotas) finishRequest(c *Request, answer wire.Message) time.Duration {
	told, tells := answer.(wire.Throttled)
	if tells || answer == nil {
		if l, ok := q.limit(c, quota.Request); ok {
			worked := c.throttling.worked + c.ready.Sub(c.begun) - c.Waited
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

// AdmitMutation charges partitions that the call makes or deletes, or refuses it. Clients know the error for that from a version
// on; for older ones the change is made, and they pause afterwards.
func (q *Quotas) AdmitMutation(c *Request, partitions int, strictFrom int16) bool {
	l, ok := q.limit(c, quota.Mutation)
	if !ok || partitions <= 0 {
		return true
	}
	defer c.EndWait(c.BeginWait())
	v := q.ask(l, float64(partitions), c.Version >= strictFrom)
	c.throttling.throttle(v.pause)
	return v.passes
}

// QuotaExceededMessage is Kafka's message for THROTTLING_QUOTA_EXCEEDED.
const QuotaExceededMessage = "The throttling quota has been exceeded."
