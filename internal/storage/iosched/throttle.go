package iosched

import (
	"time"

	"millrace/node/host"
)

const (
	// A foreground write has stalled if it exceeds the target latency by minStall.
	minStall = 20 * time.Millisecond
	// A volume is throttled after seriesStalls stalls that are at most maxStallGap apart. Linux refills the quota
	// of a cgroup every 100 ms.
	seriesStalls = 3
	maxStallGap  = 120 * time.Millisecond
	// A volume that is slower than minQuota bytes per second has a fault, which no rate limit helps against.
	minQuota = 8 << 20
	// headroom is the share of the measured quota that is used, and the factor by which a further stall lowers it.
	headroom = 0.9
	// While the limit delays work, it rises every probeEvery: by firstProbe at first, and then by ever larger steps.
	probeEvery  = 250 * time.Millisecond
	firstProbe  = 0.002
	probeGrowth = 1.2
	// limitLifetime is how long a limit lasts that delays nothing.
	limitLifetime = 30 * time.Second
	// An unused rate accumulates for maxCredit, and foreground writes borrow for at most maxDebt.
	maxCredit = 5 * time.Millisecond
	maxDebt   = 100 * time.Millisecond
	// Background work gets at least 1/minShareDivisor of the limit.
	minShareDivisor = 4
)

// throttle detects a volume with a quota for each interval, and keeps the work below it. The window does not help
// there: the operations that use up the quota are fast, and all later ones wait for the next interval.
type throttle struct {
	// Writes that begin before ignoreBefore do not count as stalls.
	ignoreBefore host.Instant
	// limit is the rate of all work in bytes of cost per second, or 0. quota is the measurement that it began with.
	limit, quota float64
	// At paidAt, the limit has paid for all work so far, and at sharePaidAt, its minimum share for the background work.
	paidAt, sharePaidAt host.Instant
	// delayedAt is when the limit last delayed a request, and changedAt when it last changed.
	delayedAt, changedAt host.Instant
	probe                float64
	series               stallSeries
}

// stallSeries measures the time from the end of a stall to the end of a later one, which is a number of intervals.
type stallSeries struct {
	stalls       int
	began, ended host.Instant
	cost         [priorities]int64
	// stalled is the total length of the stalls, and queued the sum of their Grant.queued.
	stalled time.Duration
	queued  int64
}

// queueExplains reports whether a latency is about the time that the work before it takes. That is a matter for the
// window, or for the producers.
func queueExplains(queued int64, latency time.Duration, rate float64) bool {
	return 2*float64(queued) >= rate*latency.Seconds()
}

func (t *throttle) charge(g Grant) {
	if t.limit == 0 {
		return
	}
	price, earliest := time.Duration(float64(g.cost)*float64(time.Second)/t.limit), g.began.Add(-maxCredit)
	t.paidAt = min(max(t.paidAt, earliest).Add(price), g.began.Add(maxDebt))
	if g.priority == background {
		t.sharePaidAt = g.began.Add(minShareDivisor * price)
	}
}

// allowedAt returns when the next piece of background work may start.
func (t *throttle) allowedAt(now host.Instant) host.Instant {
	at := min(t.paidAt, t.sharePaidAt)
	if t.limit == 0 || at <= now {
		return now
	}
	t.delayedAt = now
	return at
}

// completed counts an operation, and probes for a higher quota.
func (t *throttle) completed(g Grant, now host.Instant) {
	t.series.cost[g.priority] += g.cost
	switch {
	case t.limit == 0:
	case now.Sub(max(t.delayedAt, t.changedAt)) > limitLifetime:
		t.limit = 0
	case t.delayedAt.Sub(t.changedAt) >= probeEvery:
		t.set(t.limit*(1+t.probe), t.probe*probeGrowth, now)
	}
}

// set changes the limit. It ends one that is far from the quota: either that has changed, or the stalls have another
// cause.
func (t *throttle) set(limit, probe float64, now host.Instant) {
	t.limit, t.probe, t.changedAt = limit, probe, now
	if limit < t.quota/2 || limit > 2*t.quota {
		t.limit = 0
	}
}

// observeForeground starts or lowers the limit if a write has stalled.
func (t *throttle) observeForeground(g Grant, now host.Instant, target time.Duration) {
	s, began := &t.series, g.began
	if began < t.ignoreBefore || now.Sub(max(began, s.ended)) < target+minStall { // concurrent writes share a stall
		return
	}
	if s.stalls == 0 || began.Sub(s.ended) > maxStallGap {
		*s = stallSeries{began: now}
	}
	s.stalls++
	s.ended = now
	s.stalled += now.Sub(began)
	s.queued += g.queued
	if t.limit > 0 && began.Sub(t.delayedAt) < maxStallGap && !queueExplains(g.queued, now.Sub(began), t.limit) {
		t.set(headroom*t.limit, firstProbe, now)
	}
	if s.stalls < seriesStalls {
		return
	}
	total := s.cost[background] + s.cost[urgent] + s.cost[foreground]
	rate := float64(total) / now.Sub(s.began).Seconds()
	causedByBackground := s.cost[background]*minShareDivisor >= total
	unknown := t.limit == 0 || rate < t.limit/2
	if causedByBackground && unknown && rate >= minQuota && !queueExplains(s.queued, s.stalled, rate) {
		t.quota = rate
		t.set(headroom*rate, firstProbe, now)
	}
	*s = stallSeries{stalls: 1, began: now, ended: now}
}

// Throttled reports whether the volume's quota has recently delayed background work. The WAL then sees no stalls,
// although the volume is at its limit.
func (s *Scheduler) Throttled() (throttled bool) {
	const recently = 2 * time.Second
	s.lock.Do(func() { throttled = s.throttle.limit > 0 && s.clock.Now().Sub(s.throttle.delayedAt) < recently })
	return throttled
}
