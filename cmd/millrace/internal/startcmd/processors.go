package startcmd

import (
	"os"
	"runtime"
	"runtime/metrics"
	"time"

	"millrace/cmd/millrace/internal/rusage"
)

// A broker with little to do runs on one processor, in Go's sense. A request wakes half a dozen tasks one after the other,
// each for some microseconds. With more processors the runtime wakes another thread for each of them, which finds the task
// already run: that costs more than the tasks themselves (docs/decisions/0007). Who sets GOMAXPROCS has what he set.

const (
	// sampleInterval is how often it is looked at what was used.
	sampleInterval = 100 * time.Millisecond
	// idleInterval is how often when next to nothing was, nearlyIdle of a core: looking costs something, too.
	idleInterval = time.Second
	nearlyIdle   = 0.01
	// alertSamples is how many looks after a load come every lookEvery in any case.
	alertSamples = 600
	// quietCPU is how much of a core a quiet broker uses at most.
	quietCPU = 0.35
	// quietWrites is how many bytes a second it writes at most. Large batches take little CPU, but their writes hold the processor.
	quietWrites = 128 << 20
	// quietSamples is how many looks in a row must be quiet.
	quietSamples = 10
	// A task that was woken has waited long when it ran only slowWait later. When one of manySlow did, something holds the
	// one processor: a slow disk's write does until the runtime takes it back.
	slowWait  = time.Millisecond
	slowOneIn = 50
	// After that it takes neededLooks of quiet, twice as many each time up to mostNeeded, until it is tried again.
	minBackoff = 50
	maxBackoff = 3000
)

// sample is what happened between two looks.
type sample struct {
	used        float64 // cores
	written     float64 // bytes a second
	woken, slow uint64  // tasks that were woken, and those that had to wait long for a processor
}

// processors decides whether one is enough.
type processors struct {
	one     bool
	quiet   int // quiet looks in a row
	backoff int // how many there must be, when one processor was too few
	// alert counts down the looks after a load that come soon however idle the broker is: the next burst is likely to follow.
	alert int
}

// next takes what has happened since the last look, and returns whether one processor is to be used until the next one.
func (p *processors) next(l sample) bool {
	quiet := l.used < quietCPU && l.written < quietWrites
	slow := l.slow*slowOneIn > l.woken
	switch {
	case quiet && !(p.one && slow):
		p.quiet++
	case quiet:
		p.quiet, p.backoff = 0, min(max(minBackoff, 2*p.backoff), maxBackoff)
	default:
		p.quiet, p.alert = 0, alertSamples
	}
	p.alert = max(0, p.alert-1)
	if p.quiet > 2*maxBackoff {
		p.backoff = 0
	}
	p.one = p.quiet > 0 && (p.one || p.quiet >= max(quietSamples, p.backoff))
	return p.one
}

// interval is the time from a look to the next one.
func (p *processors) interval(l sample) time.Duration {
	if p.one && p.alert == 0 && l.used < nearlyIdle {
		return idleInterval
	}
	return sampleInterval
}

// adaptProcessors looks until stop is closed.
func adaptProcessors(stop <-chan struct{}) {
	all := runtime.GOMAXPROCS(0)
	if os.Getenv("GOMAXPROCS") != "" || all == 1 || rusage.CPUTime() == 0 {
		return
	}
	var p processors
	waits := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	began, used, written := time.Now(), rusage.CPUTime(), rusage.BytesWritten()
	woken, slow := countWaits(waits)
	tick := time.NewTicker(sampleInterval)
	defer tick.Stop()
	for one := false; ; {
		select {
		case <-stop:
			if one {
				runtime.SetDefaultGOMAXPROCS()
			}
			return
		case <-tick.C:
		}
		now, usedNow, writtenNow := time.Now(), rusage.CPUTime(), rusage.BytesWritten()
		wokenNow, slowNow := countWaits(waits)
		was, seconds := one, now.Sub(began).Seconds()
		l := sample{(usedNow - used).Seconds() / seconds, float64(writtenNow-written) / seconds, wokenNow - woken, slowNow - slow}
		one = p.next(l)
		tick.Reset(p.interval(l))
		began, used, written, woken, slow = now, usedNow, writtenNow, wokenNow, slowNow
		switch {
		case one && !was:
			runtime.GOMAXPROCS(1)
		case was && !one:
			runtime.SetDefaultGOMAXPROCS() // what the machine or the container has by now
		}
	}
}

// countWaits returns how often a task has been woken since the process began, and how often it then waited long.
func countWaits(s []metrics.Sample) (woken, slow uint64) {
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindFloat64Histogram {
		return 0, 0
	}
	h := s[0].Value.Float64Histogram()
	for i, n := range h.Counts {
		woken += n
		if h.Buckets[i] >= slowWait.Seconds() {
			slow += n
		}
	}
	return woken, slow
}
