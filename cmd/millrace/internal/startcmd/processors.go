package startcmd

import (
	"cmp"
	"os"
	"runtime"
	"runtime/metrics"
	"time"

	"millrace/cmd/millrace/internal/rusage"
	"millrace/node/host/machine"
)

// A lightly loaded broker runs with GOMAXPROCS=1. A request wakes half a dozen tasks in sequence, each for a few microseconds.
// With more processors the runtime wakes another thread for each, only to find that the task has already run, which costs more
// than the tasks themselves (docs/decisions/0007). An explicit GOMAXPROCS disables this.

const (
	// sampleInterval is the time between samples of resource usage.
	sampleInterval = 100 * time.Millisecond
	// idleInterval replaces it below nearlyIdle cores, because sampling has a cost too.
	idleInterval = time.Second
	nearlyIdle   = 0.01
	// From manyCores on there is no idleInterval: a sudden load would get too small a part of the machine for that long.
	manyCores = 8
	// alertSamples is the number of samples after a load that use sampleInterval regardless.
	alertSamples = 600
	// quietCPU is the most that a quiet broker uses, in cores.
	quietCPU = 0.35
	// quietWrites is the most that it writes, in bytes per second. Large batches need little CPU, but their writes hold the
	// processor.
	quietWrites = 128 << 20
	// That applies to a mean in which a sample has 1/writtenWeight, because checkpoints and new WAL files come in bursts.
	writtenWeight = 10
	// The runtime records one in sampledOneIn wakeups.
	sampledOneIn = 8
	// quietSamples is the number of consecutive quiet samples before switching to one processor.
	quietSamples = 10
	// A wakeup is slow if the task runs slowWait later. If one in slowOneIn is, something holds the only processor: a write to a
	// slow disk does, until the runtime retakes it.
	slowWait  = time.Millisecond
	slowOneIn = 50
	// That applies to a mean in which a sample has 1/slowWeight, so that one pause of some milliseconds does not count.
	slowWeight = 4
	// The next attempt then needs minBackoff quiet samples, doubling each time up to maxBackoff.
	minBackoff = 50
	maxBackoff = 3000
)

// sample is the resource usage over one interval.
type sample struct {
	used        float64 // cores
	written     float64 // bytes per second
	woken, slow float64 // all wakeups, and the slow ones
	// wakeups is their number per second, and queue the mean number of tasks that wait for a processor.
	wakeups, queue float64
}

func (l sample) quiet() bool   { return l.used < quietCPU && l.written < quietWrites }
func (l sample) delayed() bool { return l.slow*slowOneIn > l.woken }

// processors decides how many of them the broker uses.
type processors struct {
	cores int // of the machine or container
	// quota is the container's CPU limit in cores, which may be less, or 0 without one.
	quota   float64
	one     bool
	quiet   int // consecutive quiet samples
	backoff int // quiet samples required after one processor proved too few
	// alert counts down the samples after a load that use the short interval, since another burst is likely.
	alert int
	// written, woken and slow are the means of those fields of the samples.
	written, woken, slow float64
	serial               serialLoad
	spare                spareRule
}

// smooth replaces the figures that come in bursts by their means.
func (p *processors) smooth(l sample) sample {
	p.written += (l.written - p.written) / writtenWeight
	p.woken += (l.woken - p.woken) / slowWeight
	p.slow += (l.slow - p.slow) / slowWeight
	if !p.one { // with all processors, a long wait has other reasons
		p.slow = 0
	}
	l.written, l.woken, l.slow = p.written, p.woken, p.slow
	return l
}

// next takes a sample, and reports whether to use one processor until the next.
func (p *processors) next(l sample) bool {
	l = p.smooth(l)
	serial, quiet := p.serial.fits(l, p.one), l.quiet()
	switch {
	case serial && !quiet:
		p.quiet, p.alert = p.quiet+1, alertSamples
	case quiet && !(p.one && l.delayed()):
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

// choose takes a sample, and returns the number of processors until the next.
func (p *processors) choose(l sample) int {
	one := p.next(l)
	l.written = p.written
	usable := float64(p.cores)
	spare := p.spare.next(l, min(usable, cmp.Or(p.quota, usable)))
	if one {
		return 1
	}
	return p.cores + spare
}

// apply sets GOMAXPROCS to a result of choose. Above one, it counts from the machine's or container's current limit.
func (p *processors) apply(count int) {
	if count == 1 {
		runtime.GOMAXPROCS(1)
		return
	}
	runtime.SetDefaultGOMAXPROCS()
	if spare := count - p.cores; spare > 0 {
		runtime.GOMAXPROCS(runtime.GOMAXPROCS(0) + spare)
	}
}

// interval returns the time until the next sample.
func (p *processors) interval(l sample) time.Duration {
	idle := p.one && p.alert == 0 && l.used < nearlyIdle
	if idle && p.cores < manyCores {
		return idleInterval
	}
	return sampleInterval
}

// adaptProcessors adjusts GOMAXPROCS until stop is closed.
func adaptProcessors(stop <-chan struct{}) {
	all := runtime.GOMAXPROCS(0)
	if os.Getenv("GOMAXPROCS") != "" || all == 1 || rusage.CPUTime() == 0 {
		return
	}
	p := processors{cores: all, quota: machine.CPULimit()}
	waits := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	began, used, written := time.Now(), rusage.CPUTime(), rusage.BytesWritten()
	woken, slow, waited := countWaits(waits)
	tick := time.NewTicker(sampleInterval)
	defer tick.Stop()
	for chosen := all; ; {
		select {
		case <-stop:
			p.apply(all)
			return
		case <-tick.C:
		}
		now, usedNow, writtenNow := time.Now(), rusage.CPUTime(), rusage.BytesWritten()
		wokenNow, slowNow, waitedNow := countWaits(waits)
		was, seconds := chosen, now.Sub(began).Seconds()
		l := sample{
			used: (usedNow - used).Seconds() / seconds, written: float64(writtenNow-written) / seconds,
			woken: float64(wokenNow - woken), slow: float64(slowNow - slow),
			wakeups: float64(wokenNow-woken) * sampledOneIn / seconds,
			queue:   (waitedNow - waited) * sampledOneIn / seconds,
		}
		chosen = p.choose(l)
		tick.Reset(p.interval(l))
		began, used, written, woken, slow, waited = now, usedNow, writtenNow, wokenNow, slowNow, waitedNow
		if chosen != was {
			p.apply(chosen)
		}
	}
}

// countWaits returns the number of goroutine wakeups that the runtime has recorded, how many were slow, and the
// seconds that the others waited.
func countWaits(s []metrics.Sample) (woken, slow uint64, waited float64) {
	metrics.Read(s)
	if s[0].Value.Kind() != metrics.KindFloat64Histogram {
		return 0, 0, 0
	}
	h := s[0].Value.Float64Histogram()
	for i, n := range h.Counts {
		woken += n
		if h.Buckets[i] >= slowWait.Seconds() {
			slow += n
		} else {
			waited += float64(n) * max(h.Buckets[i], 0)
		}
	}
	return woken, slow, waited
}
