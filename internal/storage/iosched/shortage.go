package iosched

import (
	"time"

	"millrace/node/host"
)

// This file finds out which limit of a volume the writes of records have reached (decision 26).

const (
	// A write is slow if it takes at least minSlowWrite, and slowFactor times as long as the fastest one. The factor
	// distinguishes a queue at the volume from a volume whose every write is slow.
	minSlowWrite = 5 * time.Millisecond
	slowFactor   = 4
	// A write also counts as slow if deepQueue bytes of awaited writes are in progress. The WAL and the segment writers
	// start little more at once, so on a fast volume the rest waits before them, where no latency shows it.
	deepQueue = 4 << 20
	// A slice of the history lasts at least sliceTime. The last recentSlices show the present, and all of them a rate
	// that does not depend on the phase of a quota.
	sliceTime     = 100 * time.Millisecond
	recentSlices  = 4
	historySlices = 16
	// With fewer than minRecentWrites, the volume has stalled or records are not what keeps it busy.
	minRecentWrites = 8
	// A shortage outlasts its last sign by shortageTime. Its measurements are taken anew after measurementTime.
	shortageTime    = 2 * time.Second
	measurementTime = time.Minute
	// The pace exceeds the measured bandwidth by a share that begins at firstExcess, and doubles with every second
	// slice in which the volume has kept up.
	firstExcess = 0.03
	maxExcess   = 4
	// maxQueue is how far the writes in progress may get ahead of a volume that is slower than the pace. It exceeds
	// minSlowWrite, so that such a volume keeps showing its limit.
	maxQueue = 6 * time.Millisecond
	// maxGroupInterval limits how long a small write waits for further appends.
	maxGroupInterval = 2 * time.Millisecond
	// Delaying small writes removes the signs of their shortage. So it lasts periodFactor times as long whenever it has
	// to resume, up to maxPeriod.
	periodFactor = 4
	maxPeriod    = 32 * time.Second
)

// Shortage tells which limit of its volume the writes of records have reached. It affects performance only.
type Shortage struct {
	// Bytes is the share of the volume's bandwidth that they use, once that has proved to be a limit. Otherwise it is 0.
	Bytes float64
	// GroupInterval is positive if the volume is short of operations. A small write should start at least that long
	// after the previous one.
	GroupInterval time.Duration
}

// slice sums up the writes of records that ended in a stretch of time.
type slice struct {
	length time.Duration
	// slow is the time during which a slow write delayed an acknowledgement.
	slow  time.Duration
	bytes int64
	// awaited counts the writes that acknowledgements waited for, and awaitedBytes their bytes.
	awaited, awaitedBytes int64
	// deep is set if one of them began with a deep queue.
	deep bool
}

func total(slices []slice) (sum slice) {
	for _, s := range slices {
		sum.length += s.length
		sum.slow += s.slow
		sum.bytes += s.bytes
		sum.awaited += s.awaited
		sum.awaitedBytes += s.awaitedBytes
		sum.deep = sum.deep || s.deep
	}
	return sum
}

func (s slice) rate() float64 { return float64(s.bytes) / s.length.Seconds() }

// small reports whether the awaited writes would exhaust a volume's operations before its bandwidth.
func (s slice) small() bool { return s.awaitedBytes < s.awaited*operationBytes }

// congested reports whether slow writes took a quarter of the time.
func (s slice) congested() bool { return s.slow >= s.length/4 && s.awaited >= minRecentWrites }

// mayLackOnlyCPU reports whether busy cores can explain the slow writes, by waking their tasks late. The rate is then
// not the volume's bandwidth, and keeping to it would leave the volume idle.
func (s slice) mayLackOnlyCPU() bool { return s.slow < s.length/2 && !s.deep }

// shortage measures the writes of records: those of the WAL and of segments.
type shortage struct {
	// history has the completed slices, oldest first. current began at began.
	history []slice
	current slice
	began   host.Instant
	fastest time.Duration
	// slowUntil is when the last slow write ended.
	slowUntil host.Instant
	// inFlight is the size of the writes in progress, and awaitedInFlight that of those which acknowledgements wait for.
	inFlight, awaitedInFlight int64

	// bandwidth is the highest rate since measuredAt in bytes per second, or 0 without a shortage of bytes. measured
	// counts the slices since then.
	bandwidth  float64
	measuredAt host.Instant
	measured   int
	// The writes so far would end at paidAt, on a volume that is faster by the share excess.
	paidAt host.Instant
	excess float64
	// bytesUntil and operationsUntil are when the two shortages end, unless there are further signs.
	bytesUntil, operationsUntil host.Instant
	period, groupInterval       time.Duration
	limitedUntil                host.Instant
}

// writesRecords reports whether an operation is the write of a WAL or a segment.
func (g *Grant) writesRecords() bool { return g.class == awaited || g.class == Segments }

// count adds a write to those in progress, or removes it if sign is -1.
func (x *shortage) count(g *Grant, sign int64) {
	x.inFlight += sign * g.bytes
	if g.class == awaited {
		x.awaitedInFlight += sign * g.bytes
	}
}

// begin counts a write that starts.
func (x *shortage) begin(g *Grant, now host.Instant) {
	x.count(g, 1)
	g.deep = x.awaitedInFlight >= deepQueue
	if x.bandwidth > 0 {
		x.paidAt = min(max(x.paidAt, now).Add(x.timeFor(g.cost)), now.Add(maxDebt))
	}
}

// timeFor returns how long some bytes take at the current pace.
func (x *shortage) timeFor(bytes int64) time.Duration {
	return time.Duration(float64(bytes) * float64(time.Second) / (x.bandwidth * (1 + x.excess)))
}

// end counts a write that has returned, and reports whether that has completed a slice.
func (x *shortage) end(g *Grant, now host.Instant) bool {
	x.count(g, -1)
	if g.began.Sub(x.began) > shortageTime { // the volume was idle
		x.history, x.current, x.began = x.history[:0], slice{}, g.began
	}
	x.current.bytes += g.bytes
	if g.class == awaited {
		x.observeAwaited(g, now)
	}
	x.current.length = now.Sub(x.began)
	if x.current.length < sliceTime {
		return false
	}
	if len(x.history) == historySlices {
		x.history = append(x.history[:0], x.history[1:]...)
	}
	x.history, x.current, x.began = append(x.history, x.current), slice{}, now
	return true
}

func (x *shortage) observeAwaited(g *Grant, now host.Instant) {
	took := now.Sub(g.began)
	if g.priority == foreground && (x.fastest == 0 || took < x.fastest) {
		x.fastest = took
	}
	x.current.awaited++
	x.current.awaitedBytes += g.bytes
	x.current.deep = x.current.deep || g.deep
	if g.deep || took >= max(minSlowWrite, slowFactor*x.fastest)+g.backgroundDelay {
		x.current.slow += now.Sub(max(g.began, x.slowUntil))
		x.slowUntil = now
	}
}

// judge updates both shortages after a slice, and returns them.
func (x *shortage) judge(now host.Instant) (s Shortage) {
	if now >= x.bytesUntil {
		x.bandwidth = 0
	}
	if x.bandwidth > 0 && now.Sub(x.measuredAt) > measurementTime {
		// The limit may have changed. The history does not tell, since the pace and the syncs of runs lower its rate.
		x.bandwidth, x.history = 0, x.history[:0]
	}
	if len(x.history) <= recentSlices {
		return s
	}
	recent := total(x.history[len(x.history)-recentSlices:])
	switch {
	case !recent.congested():
	case recent.small():
		x.shortOfOperations(recent, now)
	case recent.mayLackOnlyCPU():
	case x.bandwidth == 0 && x.history[len(x.history)-recentSlices-1].slow > 0: // a quota has no allowance left
		x.bandwidth, x.measuredAt, x.measured, x.excess = recent.rate(), now, 0, firstExcess
	}
	if x.bandwidth > 0 {
		s.Bytes = x.measureBandwidth(recent, now)
	}
	if now < x.operationsUntil {
		s.GroupInterval = x.groupInterval
	}
	return s
}

// measureBandwidth updates the bandwidth and the pace, and returns the share of the bandwidth that is in use.
func (x *shortage) measureBandwidth(recent slice, now host.Instant) float64 {
	const nearLimit = 0.8
	x.measured++
	rate := total(x.history[len(x.history)-min(max(x.measured, recentSlices), len(x.history)):]).rate()
	if x.measured >= historySlices/2 {
		x.bandwidth = max(x.bandwidth, rate)
	}
	x.bandwidth = max(x.bandwidth, nearLimit*recent.rate())
	use := recent.rate() / x.bandwidth
	switch {
	case recent.congested():
		x.excess = firstExcess
	case use >= nearLimit && x.measured%2 == 0:
		x.excess = min(2*x.excess, maxExcess)
	}
	if x.excess < maxExcess && (recent.congested() || use >= nearLimit) {
		x.bytesUntil = now.Add(shortageTime)
	}
	return use
}

// shortOfOperations gives small writes two thirds of the rate that the volume gave them. That leaves operations for
// segments and checkpoints.
func (x *shortage) shortOfOperations(recent slice, now host.Instant) {
	x.groupInterval = min(recent.length/time.Duration(recent.awaited)*3/2, maxGroupInterval)
	switch {
	case now < x.operationsUntil:
		return
	case x.period > 0 && now.Sub(x.operationsUntil) < shortageTime:
		x.period = min(periodFactor*x.period, maxPeriod)
	default:
		x.period = shortageTime
	}
	x.operationsUntil = now.Add(x.period)
}

// publishedShortage expires, because an idle volume completes no slices.
type publishedShortage struct {
	Shortage
	expires host.Instant
	// limitedUntil bridges the pauses in which a shortage is measured anew.
	limitedUntil host.Instant
}

// publish returns what the readers are to see after a slice.
func (x *shortage) publish(now host.Instant) *publishedShortage {
	p := &publishedShortage{Shortage: x.judge(now), expires: now.Add(shortageTime / 2)}
	if p.Shortage != (Shortage{}) {
		x.limitedUntil = now.Add(shortageTime)
	}
	p.limitedUntil = x.limitedUntil
	return p
}

// Limited reports whether there is a Shortage, or has just been one. It takes no lock.
func (s *Scheduler) Limited() bool {
	until := s.published.Peek().limitedUntil
	return until != 0 && s.clock.Now() < until
}

// Shortage returns the limits that the writes of records have recently reached. It takes no lock.
func (s *Scheduler) Shortage() Shortage {
	if p := s.published.Peek(); p.Shortage != (Shortage{}) && s.clock.Now() < p.expires {
		return p.Shortage
	}
	return Shortage{}
}

// BusyFor returns how long a volume that is short of bytes still needs for the writes that have begun. A further write
// that waits so long reaches the volume before that is idle.
func (s *Scheduler) BusyFor() (d time.Duration) {
	s.lock.Do(func() {
		if x := &s.shortage; x.bandwidth > 0 {
			d = max(x.paidAt.Sub(s.clock.Now()), x.timeFor(x.inFlight)-x.fastest-maxQueue)
		}
	})
	return d
}
