package shard

import (
	"time"

	"go.etcd.io/raft/v3/tracker"

	"millrace/node/host"
	"millrace/node/shard/internal/hosted"
)

// A majority commits without the slowest follower, so under sustained overload that follower would fall off the
// retained log and need a snapshot. The leader therefore limits its producers to about that follower's rate before it
// does (decision 36). The limit has a floor, and followers that are broken or much slower are not waited for.

const (
	// A follower's lag is a share of the retained log. From throttleFrom on, the limit is the follower's rate times a
	// gain, which falls from maxGain to 1 at throttleTarget, and on to minGain.
	throttleFrom   = 1.0 / 16
	throttleTarget = 1.0 / 8
	maxGain        = 2
	minGain        = 0.75
	// A follower that waits for the bucket is not throttled for. From maxRoutedLag on, it gets the rest over the link.
	maxRoutedLag = 1.0 / 2
	// A shard whose own entries are less than negligibleLag of the retained log is not the cause of the lag.
	negligibleLag = 1.0 / 256
	// The limit is at least 1/floorDivisor of the shard's peak rate. A follower below 1/slowDivisor of it is ignored.
	floorDivisor = 3
	slowDivisor  = 5
	// The peak rate must show what the majority can do. So the limit is lifted for probeTime in each probeCycle, while
	// the lag is below probeBelow.
	probeCycle = 3 * time.Second
	probeTime  = 300 * time.Millisecond
	probeBelow = 3.0 / 16
	// The time constants of the averages. A follower that lags acknowledges in large steps.
	leaderRateTime   = 400 * time.Millisecond
	followerRateTime = 1600 * time.Millisecond
	peakTime         = 6 * time.Second
	// throttleBurst is for how long an unused limit accumulates.
	throttleBurst = 4 * TickEvery
)

// rateMeter is the moving average of the rate at which a byte count grows.
type rateMeter struct {
	// bytes is the count at the last sample, if known is set.
	bytes     uint64
	known     bool
	perSecond float64
}

func (m *rateMeter) sample(bytes uint64, elapsed, timeConstant time.Duration) {
	if m.known && bytes >= m.bytes {
		weighted := m.perSecond*timeConstant.Seconds() + float64(bytes-m.bytes)
		m.perSecond = weighted / (timeConstant + elapsed).Seconds()
	}
	m.bytes, m.known = bytes, true
}

// throttle is a leader's limit on the rate of client batches. The zero value is no limit.
type throttle struct {
	sampled host.Instant
	applied rateMeter
	// peak is the highest recent rate of applied, which decays.
	peak float64
	// limit is in bytes per second; 0 means none. tokens are the bytes that may be proposed as of refilled, and are
	// negative after a batch that exceeded them.
	limit, tokens float64
	refilled      host.Instant
	// held is set if a request has waited for tokens since the last sample.
	held bool
}

// updateThrottle samples the rates and sets the limit. It runs at each tick, after the followers' progress is read.
func (r *replicator) updateThrottle() {
	if !r.serving || r.id == 0 {
		return
	}
	t, now := &r.throttle, r.host.Clock.Now()
	elapsed := now.Sub(t.sampled)
	if t.held {
		r.o.Metrics.Throttled.Add(int64(elapsed))
	}
	t.refill(now)
	t.sampled, t.held, t.limit = now, false, 0
	_, applied := r.window.sumsThrough(r.applied)
	t.applied.sample(applied, elapsed, leaderRateTime)
	t.peak = max(t.applied.perSecond, t.peak*peakTime.Seconds()/(peakTime+elapsed).Seconds())
	// All shards of a node probe together. One alone would get the spare capacity of all, and overestimate its peak.
	probing := time.Duration(now)%probeCycle < probeTime
	for _, m := range r.tracker.peers {
		lag := r.sampleFollower(m, elapsed)
		if m.flow.routedThrough > 0 { // the lag may be the bucket's, which must not slow producers
			if lag >= maxRoutedLag {
				r.fallBack(&m.flow)
			}
			continue
		}
		if lag < throttleFrom || now < m.graceUntil || (probing && lag < probeBelow) {
			continue
		}
		gain := max(1+(maxGain-1)*(throttleTarget-lag)/(throttleTarget-throttleFrom), minGain)
		limit := max(gain*m.progress.perSecond, t.peak/floorDivisor)
		if t.limit == 0 || limit < t.limit {
			t.limit = limit
		}
	}
}

// sampleFollower updates a follower's rate and decides whether the leader waits for it. If so, it returns its lag.
func (r *replicator) sampleFollower(m *peerState, elapsed time.Duration) float64 {
	m.awaited = false
	if m.match+1 < r.window.first {
		m.progress = rateMeter{}
		return 0
	}
	_, bytes := r.window.sumsThrough(m.match)
	m.progress.sample(bytes, elapsed, followerRateTime)
	responsive := !m.suspected && r.ticks-m.contactTick <= silentTicks
	healthy := responsive && !m.incomplete && !m.withheld && m.state != tracker.StateSnapshot
	if !healthy || m.match >= r.applied || m.progress.perSecond*slowDivisor <= r.throttle.peak {
		return 0
	}
	own, shared := r.lagAfter(m.match)
	if own > 1 {
		return 0
	}
	m.awaited = true
	if own < negligibleLag {
		return 0
	}
	return max(own, shared)
}

// lagAfter returns which share of the retained log the applied entries after index take. own counts only them, against
// the limits of the window and of the WAL (see compactable). shared also counts what other shards have written since.
func (r *replicator) lagAfter(index uint64) (own, shared float64) {
	fromMemory, fromBytes := r.window.sumsThrough(index)
	memory, bytes := r.window.sumsThrough(r.applied)
	p := r.wal.Pressure()
	retained := float64(p.Limit / 2)
	own = max(float64(memory-fromMemory)/float64(r.limits.window()), float64(bytes-fromBytes)/retained)
	if index < r.pipeline.durable {
		shared = float64(p.Written-r.window.slot(index+1).walWritten) / retained
	}
	return own, shared
}

func (t *throttle) refill(now host.Instant) {
	t.tokens = min(t.tokens+t.limit*now.Sub(t.refilled).Seconds(), t.limit*throttleBurst.Seconds())
	if t.limit == 0 {
		t.tokens = 0
	}
	t.refilled = now
}

// throttleAllows returns how many of the first requests of the backlog the limit lets pass now. Urgent ones pass, and
// are charged.
func (r *replicator) throttleAllows(requests int) int {
	t := &r.throttle
	if t.limit == 0 {
		return requests
	}
	t.refill(r.host.Clock.Now())
	tokens := t.tokens
	for i := range requests {
		size := r.admitter.ThrottledSize(i)
		if size == 0 {
			continue
		}
		if tokens <= 0 {
			t.held = true
			return i
		}
		tokens -= float64(size)
	}
	return requests
}

// charge deducts proposed entries from the tokens.
func (t *throttle) charge(built []*hosted.Proposal) {
	if t.limit == 0 {
		return
	}
	for _, p := range built {
		t.tokens -= float64(len(p.Data) + p.Bytes + entryOverhead)
	}
}
