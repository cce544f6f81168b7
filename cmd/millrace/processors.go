package main

import (
	"os"
	"runtime"
	"runtime/metrics"
	"time"
)

// A broker with little to do runs on one processor, in Go's sense. A request wakes half a dozen tasks one after the other,
// each for some microseconds. With more processors the runtime wakes another thread for each of them, which finds the task
// already run: that costs more than the tasks themselves (docs/decisions/0007). Who sets GOMAXPROCS has what he set.

const (
	// lookEvery is how often it is looked at what was used.
	lookEvery = 100 * time.Millisecond
	// lookIdle is how often when next to nothing was, nearlyIdle of a core: looking costs something, too.
	lookIdle   = time.Second
	nearlyIdle = 0.01
	// readyLooks is how many looks after a load come every lookEvery in any case.
	readyLooks = 600
	// littleUsed is how much of a core a quiet broker uses at most.
	littleUsed = 0.35
	// littleWritten is how many bytes a second it writes at most. Large batches take little CPU, but their writes hold the processor.
	littleWritten = 128 << 20
	// calmLooks is how many looks in a row must be quiet.
	calmLooks = 10
	// A task that was woken has waited long when it ran only slowWait later. When one of manySlow did, something holds the
	// one processor: a slow disk's write does until the runtime takes it back.
	slowWait = time.Millisecond
	manySlow = 50
	// After that it takes neededLooks of quiet, twice as many each time up to mostNeeded, until it is tried again.
	neededLooks = 50
	mostNeeded  = 3000
)

// look is what happened between two looks.
type look struct {
	used        float64 // cores
	written     float64 // bytes a second
	woken, slow uint64  // tasks that were woken, and those that had to wait long for a processor
}

// processors decides whether one is enough.
type processors struct {
	one    bool
	calm   int // quiet looks in a row
	needed int // how many there must be, when one processor was too few
	// ready counts down the looks after a load that come soon however idle the broker is: the next burst is likely to follow.
	ready int
}

// next takes what has happened since the last look, and returns whether one processor is to be used until the next one.
func (p *processors) next(l look) bool {
	quiet := l.used < littleUsed && l.written < littleWritten
	slow := l.slow*manySlow > l.woken
	switch {
	case quiet && !(p.one && slow):
		p.calm++
	case quiet:
		p.calm, p.needed = 0, min(max(neededLooks, 2*p.needed), mostNeeded)
	default:
		p.calm, p.ready = 0, readyLooks
	}
	p.ready = max(0, p.ready-1)
	if p.calm > 2*mostNeeded {
		p.needed = 0
	}
	p.one = p.calm > 0 && (p.one || p.calm >= max(calmLooks, p.needed))
	return p.one
}

// pause is the time from a look to the next one.
func (p *processors) pause(l look) time.Duration {
	if p.one && p.ready == 0 && l.used < nearlyIdle {
		return lookIdle
	}
	return lookEvery
}

// adaptProcessors looks until stop is closed.
func adaptProcessors(stop <-chan struct{}) {
	all := runtime.GOMAXPROCS(0)
	if os.Getenv("GOMAXPROCS") != "" || all == 1 || cpuTime() == 0 {
		return
	}
	var p processors
	waits := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	began, used, written := time.Now(), cpuTime(), bytesWritten()
	woken, slow := countWaits(waits)
	tick := time.NewTicker(lookEvery)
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
		now, usedNow, writtenNow := time.Now(), cpuTime(), bytesWritten()
		wokenNow, slowNow := countWaits(waits)
		was, seconds := one, now.Sub(began).Seconds()
		l := look{(usedNow - used).Seconds() / seconds, float64(writtenNow-written) / seconds, wokenNow - woken, slowNow - slow}
		one = p.next(l)
		tick.Reset(p.pause(l))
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
