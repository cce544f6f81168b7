package store

import (
	"slices"
	"time"

	"millrace/node/host"
	"millrace/partition"
)

// fillYieldEvery is how often a throttled copy lets other repairs run.
const fillYieldEvery = 500 * time.Millisecond

// run attempts the repairs that are due, until the node stops.
func (f *filler) run(w host.Waiter) {
	for !f.set.stopped() {
		if len(f.received) == 0 {
			w.WaitUntil(f.next())
		}
		f.receive(partition.ID{})
		f.attemptDue(func(*fillJob) bool { return true })
	}
}

// receive turns requests into jobs. Those of the partition that is being copied wait, so that its job does not change.
func (f *filler) receive(copying partition.ID) {
	f.received, _ = f.requests.Drain(f.received)
	for _, o := range f.received {
		if o.id != copying {
			f.enqueue(o)
		}
	}
	f.received = slices.DeleteFunc(f.received, func(o fillRequest) bool { return o.id != copying })
}

// attemptDue attempts the selected repairs that are due, and requests a checkpoint if one has finished.
func (f *filler) attemptDue(selected func(*fillJob) bool) {
	now, needsCheckpoint := f.set.host.Clock.Now(), false
	for _, j := range slices.Clone(f.jobs) {
		due := j.due <= now && f.known[j.key()] == j
		if due && !f.set.stopped() && selected(j) {
			needsCheckpoint = f.attempt(j) || needsCheckpoint
		}
	}
	switch {
	case needsCheckpoint && hasManyMoves(f.set.Catalog()):
		f.set.checkpointer.requestDeferred()
	case needsCheckpoint:
		f.set.checkpointer.request()
	}
}

// yieldIfThrottled runs the unthrottled repairs during a pause of a throttled copy. A replication throttle would
// otherwise keep the replicas of all other topics out of the ISR.
func (f *filler) yieldIfThrottled(copying partition.ID, from int32) {
	if f.set.host.Clock.Now() < f.yieldAt || f.set.Throttle(copying, []int32{from}) == 0 {
		return
	}
	progress := f.progress.Load()
	f.yieldAt = host.Never // these repairs must not yield in turn
	f.receive(copying)
	f.attemptDue(func(j *fillJob) bool {
		throttled := func(s fillSource) bool { return f.set.Throttle(j.id, []int32{s.node}) != 0 }
		return j.id != copying && !slices.ContainsFunc(f.sources(j), throttled)
	})
	f.progress.Store(progress)
	f.yieldAt = f.set.host.Clock.Now().Add(fillYieldEvery)
}

// next returns when the next job is due.
func (f *filler) next() host.Instant {
	next := host.Never
	for _, j := range f.jobs {
		next = min(next, j.due)
	}
	return next
}

func (f *filler) enqueue(o fillRequest) {
	j := f.known[o.key()]
	if j == nil {
		j = &fillJob{salvaged: map[[2]int64]bool{}}
		f.known[o.key()] = j
		f.jobs = append(f.jobs, j)
	}
	j.fillRequest, j.due, j.delay = o, f.set.host.Clock.Now(), minFillBackoff
}

func (f *filler) remove(j *fillJob) {
	delete(f.known, j.key())
	f.jobs = slices.DeleteFunc(f.jobs, func(o *fillJob) bool { return o == j })
}
