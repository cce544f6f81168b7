package diskhealth

import (
	"slices"
	"time"

	"millrace/internal/storage/diskwatch"
)

// These factors scale Options.StallTimeout.
const (
	// earlyStallDivisor shortens it for WAL writes and reads while the disks of the peers are known to be fast.
	earlyStallDivisor = 4
	// overtakenStallFactor lengthens it for an operation while others of its class complete, as on a saturated disk.
	overtakenStallFactor = 3
	// bulkStallFactor lengthens it for operations such as syncfs, whose progress is invisible. Meanwhile probes show
	// whether the disk works.
	bulkStallFactor = 30
)

// stalledOperation returns an operation that has been pending for too long.
func stalledOperation(s *diskwatch.Sample, timeout time.Duration, peersFast bool) (diskwatch.Pending, bool) {
	for _, p := range s.Oldest {
		stalled := p.Blocked >= timeout || p.Age >= overtakenStallFactor*timeout
		switch p.Class {
		case diskwatch.Bulk:
			stalled = p.Age >= bulkStallFactor*timeout
		case diskwatch.DurableWrite, diskwatch.Read:
			stalled = stalled || (peersFast && p.Blocked >= timeout/earlyStallDivisor)
		}
		if stalled {
			return p, true
		}
	}
	return diskwatch.Pending{}, false
}

const (
	// A disk is slow if its latency is at least minSlowLatency, and slowFactor times that of its peers.
	minSlowLatency = 20 * time.Millisecond
	slowFactor     = 5
	// latencySamples is the number of samples of which the median is taken. slowSamples is for how many more the disk
	// must be slow, so that the peers have time to report that they are slow too.
	latencySamples = 7
	slowSamples    = 4
	// busyRate is the write rate, in bytes per second, from which twice the load of the peers explains a high latency.
	busyRate = 16 << 20
	// Peers that write loadedRate with a latency of minSlowLatency are saturated. A disk that writes at least three quarters as much
	// only has a longer queue.
	loadedRate = 2 << 20
	// A demotion ends after minDemotion without slowness. That time doubles, up to maxDemotion, for each demotion that
	// begins within maxDemotion of the previous one's end.
	minDemotion = 30 * time.Second
	maxDemotion = 16 * time.Minute
)

// Load is the latency of a disk's durable writes or test reads, and its write rate in bytes per second.
type Load struct {
	Latency time.Duration
	rate    int64
}

// Saturated reports whether the disk is slow under a load that explains it.
func (l Load) Saturated() bool { return l.Latency >= minSlowLatency && l.rate >= loadedRate }

// slowerThan reports whether a disk is much slower than its peers, and its load does not explain that.
func (l Load) slowerThan(peers Load) bool {
	busier := l.rate >= max(busyRate, 2*peers.rate)
	keepsUp := peers.Saturated() && l.rate >= peers.rate*3/4
	return !busier && !keepsUp && l.Latency >= max(minSlowLatency, slowFactor*peers.Latency)
}

// latencyHistory holds the most recent latency samples, the newest first.
type latencyHistory [latencySamples]time.Duration

func (h *latencyHistory) add(d time.Duration) {
	copy(h[1:], h[:])
	h[0] = d
}

// estimates returns the median and the newest sample, the lower one first. A node compares its own low estimate with the
// high ones of its peers, so that a change that affects all disks demotes none.
func (h *latencyHistory) estimates() (low, high time.Duration) {
	sorted := *h
	slices.Sort(sorted[:])
	median := sorted[len(sorted)/2]
	return min(median, h[0]), max(median, h[0])
}

// demotion decides when a node gives up leadership because of its disk, and when it may lead again.
type demotion struct {
	// score rises with each slow sample and falls with each other one, from 0 to slowSamples.
	score int
	// remaining is the time until the demotion ends, 0 without one. duration is what slowness resets it to.
	remaining, duration time.Duration
	// sinceEnd is the time since the last demotion ended.
	sinceEnd time.Duration
}

func (d *demotion) active() bool { return d.remaining > 0 }

// update takes the verdict of one sample.
func (d *demotion) update(slow bool, interval time.Duration) {
	if slow {
		d.score = min(d.score+1, slowSamples)
	} else {
		d.score = max(d.score-1, 0)
	}
	switch {
	case d.score == slowSamples:
		d.renew()
	case d.active():
		d.remaining = max(d.remaining-interval, 0)
	default:
		d.sinceEnd += interval
	}
}

// renew begins a demotion, or restarts the time of the current one.
func (d *demotion) renew() {
	if d.sinceEnd >= maxDemotion {
		d.duration = 0
	}
	if !d.active() {
		d.duration = min(max(2*d.duration, minDemotion), maxDemotion)
	}
	d.remaining, d.sinceEnd = d.duration, 0
}

// readLoad recognizes readers that saturate whichever disk they read from. One node cannot tell them from a bad disk, so
// the first is demoted. If that node's disk recovers and its successor's turns slow under reads, the cause has followed
// the leadership, and another demotion would only pass it on.
type readLoad struct {
	// waiting is the moving average of the time per sample that reads were pending.
	waiting time.Duration
	// inheritedFor is how much longer the reads count as inherited if they pause now.
	inheritedFor time.Duration
}

// busyReadingDivisor is the fraction of the time for which reads must be pending to count as load. Reads from the page
// cache stay far below it.
const busyReadingDivisor = 4

// update takes one sample, and reports whether inherited readers explain a slow disk. succeeded is whether the disk is
// slow while that of a demoted peer has recovered.
func (l *readLoad) update(reading, interval time.Duration, succeeded bool) bool {
	l.waiting = (3*l.waiting + min(reading, interval)) / 4
	busy := l.waiting >= interval/busyReadingDivisor
	l.inheritedFor = max(l.inheritedFor-interval, 0)
	if busy && (succeeded || l.inheritedFor > 0) {
		l.inheritedFor = minDemotion
	}
	return busy && l.inheritedFor > 0
}
