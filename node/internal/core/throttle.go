package core

import (
	"math"
	"strings"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/quota"
)

// throttling is the quota state of a request.
type throttling struct {
	// pause is the throttle time in the response; rest is how long the connection is muted after the response. They differ for
	// Produce, which is muted from the moment it is read.
	pause, rest time.Duration
	// lifted reports whether the quota has changed that has set rest. It is nil while rest is 0.
	lifted func() bool
	// worked is the time that the read task spent on the request, excluding waits.
	worked time.Duration
}

// limit returns the quota that applies to the request.
func (q *Quotas) limit(c *Request, kind quota.Kind) (quota.Limit, bool) {
	if c.internal {
		return quota.Limit{}, false
	}
	table := q.set.Catalog().Quotas
	if table.Len() == 0 {
		return quota.Limit{}, false
	}
	return quota.Find(table, kind, quotaUser(c), c.ClientID)
}

func quotaUser(c *Request) string { return strings.TrimPrefix(c.Principal.User(), "User:") }

// changeOf returns a function that reports whether a limit no longer applies to the request's client. That lifts its throttle:
// the next request is charged under the new quota, with what is left of the debt.
func (q *Quotas) changeOf(c *Request, l quota.Limit) func() bool {
	user, clientID := quotaUser(c), c.ClientID
	return func() bool {
		current, _ := quota.Find(q.set.Catalog().Quotas, l.Kind, user, clientID)
		return current != l
	}
}

// begin runs the first stage of a staged route, and times it if a request quota applies.
func (q *Quotas) begin(c *Request) {
	if _, timed := q.limit(c, quota.Request); timed {
		began := c.Now()
		defer func() { c.throttling.worked = c.Now().Sub(began) - c.Waited }()
	} else {
		c.untimed = c.route.metrics.phases[phaseSync] != nil
	}
	c.finish = c.route.begin(c, c.message)
}

// ChargeProduce charges a produce request when it is read and mutes the connection at once, which delays pipelined requests.
func (q *Quotas) ChargeProduce(c *Request) {
	if l, ok := q.limit(c, quota.Produce); ok {
		defer c.EndWait(c.BeginWait())
		c.throttling.pause = q.ask(l, float64(len(c.Frame.Bytes())+4), false).pause
		if c.throttling.pause > 0 {
			c.Connection.Throttle(c.throttling.pause, q.changeOf(c, l))
		}
	}
}

// MaxFetchBytes returns the most bytes that the quota allows in one Fetch response.
func (q *Quotas) MaxFetchBytes(c *Request) int64 {
	if l, ok := q.limit(c, quota.Fetch); ok {
		defer c.EndWait(c.BeginWait())
		return q.fetchSize(l)
	}
	return math.MaxInt64
}

// AdmitFetch charges fetched records. If they exceed the quota, it charges nothing and returns false: they must not be sent.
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
	c.Client.throttledFetches++
	if v.passes {
		c.Client.throttledFetches = 0
	}
	q.throttle(c, l, v.pause)
	return v.passes
}

// Muted returns how long the connection is not read after the response. It is final once the response is encoded.
func (c *Request) Muted() time.Duration { return c.throttling.rest }

// AdviseThrottle raises the throttle time of the response, without muting the connection.
func (c *Request) AdviseThrottle(d time.Duration) { c.throttling.pause = max(c.throttling.pause, d) }

// throttle throttles the client from the response on.
func (q *Quotas) throttle(c *Request, l quota.Limit, pause time.Duration) {
	t := &c.throttling
	t.pause = max(t.pause, pause)
	if pause > t.rest {
		t.rest, t.lifted = pause, q.changeOf(c, l)
	}
}

// finishRequest charges the request's time, sets the throttle time of the response, and returns how long to mute the connection.
// Responses without a throttle field are exempt; a produce request with acks=0 is not.
func (q *Quotas) finishRequest(c *Request, answer wire.Message) time.Duration {
	told, tells := answer.(wire.Throttled)
	if tells || answer == nil {
		if l, ok := q.limit(c, quota.Request); ok {
			worked := c.throttling.worked + c.ready.Sub(c.begun) - c.Waited
			if c.route.begin != nil {
				worked = c.throttling.worked // the rest is waiting
			}
			q.throttle(c, l, q.ask(l, 100*worked.Seconds(), false).pause)
		}
	}
	if pause := c.throttling.pause; pause > 0 && tells {
		told.Throttle(int32((pause + time.Millisecond - 1) / time.Millisecond))
	}
	return c.throttling.rest
}

// AdmitMutation charges created or deleted partitions, or rejects the change. Versions before strictFrom lack the error code, so
// their change is made and the client is throttled afterwards.
func (q *Quotas) AdmitMutation(c *Request, partitions int, strictFrom int16) bool {
	l, ok := q.limit(c, quota.Mutation)
	if !ok || partitions <= 0 {
		return true
	}
	defer c.EndWait(c.BeginWait())
	v := q.ask(l, float64(partitions), c.Version >= strictFrom)
	q.throttle(c, l, v.pause)
	return v.passes
}

// QuotaExceededMessage is Kafka's message for THROTTLING_QUOTA_EXCEEDED.
const QuotaExceededMessage = "The throttling quota has been exceeded."
