package diskwatch

import (
	"sync"
	"time"

	"millrace/node/host"
)

// Tracker is an Observer that measures a disk. Any task may call its methods, but only one may call Sample.
type Tracker struct {
	clock host.Clock
	// mu is never held during a call of the host, which may switch tasks.
	mu sync.Mutex
	// slots grows to the highest number of concurrent operations. free lists the unused ones.
	slots []slot
	free  []int
	// testRead is the duration of the last test read. It outlasts a Sample, or a disk with many fast writes would seem
	// faster than an idle one whose reads are just as slow.
	testRead time.Duration
	// The remaining fields cover the time since the last Sample.
	completed [classes]bool
	latency   weightedMean
	written   int64
	reading   time.Duration
	sampledAt host.Instant
}

type slot struct {
	Pending
	used  bool
	began host.Instant
}

// Pending is an operation that has not returned. Its zero value means none.
type Pending struct {
	Operation
	// Age is how long it has been pending, and Blocked for how much of that, most recently, no operation of its class
	// has completed.
	Age, Blocked time.Duration
}

// Sample describes the time between two calls of Tracker.Sample.
type Sample struct {
	// Oldest has the oldest pending operation of each Class.
	Oldest [classes]Pending
	// Latency is the mean duration of durable writes and probes, including pending ones, or that of the last test read
	// if it is longer. It is 0 if there was no such write, and no test read is pending.
	Latency time.Duration
	// TestRead is the duration of the last test read.
	TestRead time.Duration
	// Written is the number of bytes written.
	Written int64
	// Reading is the total time for which reads other than test reads were pending.
	Reading time.Duration
}

// weightedMean weights each duration by itself. That is the latency that a request sees which arrives at a random
// time: a burst of fast writes does not hide the long one that all of them had waited for.
type weightedMean struct{ sum, squares float64 }

func (m *weightedMean) add(d time.Duration) {
	x := float64(max(d, 1))
	m.sum += x
	m.squares += float64(x * x) // the conversion prevents a fused multiply-add, whose result depends on the processor
}

func (c Class) measuresLatency() bool { return c == DurableWrite || c == Probe }

// NewTracker returns a tracker without pending operations.
func NewTracker(clock host.Clock) *Tracker { return &Tracker{clock: clock} }

// Begin implements Observer.
func (t *Tracker) Begin(op Operation) int {
	now := t.clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	i := len(t.slots)
	if last := len(t.free) - 1; last >= 0 {
		i, t.free = t.free[last], t.free[:last]
	} else {
		t.slots = append(t.slots, slot{})
	}
	t.slots[i] = slot{Operation: op, used: true, began: now}
	return i
}

// End implements Observer.
func (t *Tracker) End(i int) {
	now := t.clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	s := &t.slots[i]
	if s.Class.measuresLatency() {
		t.latency.add(now.Sub(s.began))
	}
	if s.TestRead {
		t.testRead = now.Sub(s.began)
	}
	t.countReading(s, now)
	t.completed[s.Class] = true
	t.written += int64(s.Bytes)
	s.used = false
	t.free = append(t.free, i)
}

// countReading adds the time since the last Sample for which a read has been pending.
func (t *Tracker) countReading(s *slot, now host.Instant) {
	if s.Class == Read && !s.TestRead {
		t.reading += max(now.Sub(max(s.began, t.sampledAt)), 0)
	}
}

// Sample returns the measurements since the last call. Pending operations age by at most interval, so that a pause of
// the process does not look like a hung disk.
func (t *Tracker) Sample(interval time.Duration) Sample {
	now := t.clock.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	out := Sample{Written: t.written}
	for i := range t.slots {
		s := &t.slots[i]
		if !s.used {
			continue
		}
		t.countReading(s, now)
		s.Age = min(s.Age+interval, now.Sub(s.began))
		s.Blocked = min(s.Blocked+interval, s.Age)
		if t.completed[s.Class] || (s.Class == Probe && t.completed[DurableWrite]) {
			s.Blocked = 0
		}
		if s.Class.measuresLatency() {
			t.latency.add(s.Age)
		}
		if s.TestRead {
			t.testRead = max(t.testRead, s.Age)
			out.Latency = t.testRead
		}
		if s.Age > out.Oldest[s.Class].Age {
			out.Oldest[s.Class] = s.Pending
		}
	}
	if t.latency.sum > 0 {
		out.Latency = max(time.Duration(t.latency.squares/t.latency.sum), t.testRead)
	}
	out.TestRead = t.testRead
	out.Reading, t.reading, t.sampledAt = t.reading, 0, now
	t.completed, t.latency, t.written = [classes]bool{}, weightedMean{}, 0
	return out
}
