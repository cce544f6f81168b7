package wal

import (
	"fmt"
	"time"

	"millrace/node/host"
)

// maxInFlightLimit is the maximum of Options.MaxInFlight. Recovery looks that many groups ahead for proof that a group was
// durable.
const maxInFlightLimit = 8

// A group of up to quickGroupBytes counts as quick if the last write took less than quickWrite.
const (
	quickGroupBytes = 64 << 10
	quickWrite      = 400 * time.Microsecond
)

// smallMachineWrites is Options.MaxInFlight on up to five cores.
const smallMachineWrites = 2

// inFlight holds the groups that are being written, in log order, and their workers. The writer completes groups in
// that order: recovery stops at the first torn group, so a crash would lose a group acknowledged before its
// predecessors.
type inFlight struct {
	pending []*groupWrite
	workers []*writeWorker
	idle    []*writeWorker
	// lastWasQuick is set if the last group became durable within quickWrite.
	lastWasQuick bool
}

// groupWrite is the write of one group.
type groupWrite struct {
	worker  *writeWorker
	staging staging
	slices  [][]byte
	group   []Append

	file      *logFile
	offset    int64
	firstFile uint64 // number of the oldest file that recovery needs once this group is durable

	hasCopies bool // the group contains relocated entries or keyed records
	needsMark bool // false for a group with only deferred work, such as a mark

	began, ended host.Instant
	done         bool // the disk write has returned, with the result in err
	err          error
}

// writeWorker is a task that writes one group at a time, and owns the memory in which it is assembled.
type writeWorker struct {
	write    groupWrite
	requests *host.Queue[*groupWrite]
	ended    *host.Future[struct{}]
}

// nextWrite reserves an idle worker, or starts a new one, and returns its groupWrite for the next group.
func (w *writer) nextWrite() *groupWrite {
	if n := len(w.idle); n > 0 {
		worker := w.idle[n-1]
		w.idle = w.idle[:n-1]
		return &worker.write
	}
	worker := &writeWorker{
		requests: host.NewQueue[*groupWrite](w.host.Tasks, 1, nil),
		ended:    host.NewFuture[struct{}](w.host.Tasks),
	}
	worker.write = groupWrite{worker: worker, staging: staging{pool: w.host.Buffers, chunkSize: w.o.chunkBytes()}}
	w.workers = append(w.workers, worker)
	w.host.Tasks.Go("wal.write-worker", func() {
		var requests []*groupWrite
		for more := true; more; {
			requests, more = worker.requests.Take(requests[:0])
			for _, g := range requests {
				g.write(w.Log)
				w.events.Post(event{written: g})
			}
		}
		worker.ended.Set(struct{}{})
	})
	return &worker.write
}

// write copies the payloads of the group's entries, releases them, and writes the group.
func (g *groupWrite) write(l *Log) {
	g.staging.fill()
	for i := range g.group {
		g.group[i].release()
	}
	grant := l.o.Scheduler.Foreground(g.staging.size)
	defer grant.Done()
	g.began = l.host.Clock.Now()
	if err := g.file.handle.WriteAt(g.offset, g.slices...); err != nil {
		g.err = fmt.Errorf("wal: writing %s at offset %d: %w", g.file.name, g.offset, err)
	}
	g.ended = l.host.Clock.Now()
}

// startWrite hands a group to its worker, or writes it inline if only one may be in flight or it is quick.
func (w *writer) startWrite(g *groupWrite) {
	w.pending = append(w.pending, g)
	w.assertInvariants()
	if *w.maxInFlight.Load() > 1 && !w.writesQuickly(g) {
		g.worker.requests.Post(g)
		return
	}
	g.write(w.Log)
	w.complete(g)
}

// writesQuickly reports whether g is a small group that has a fast disk to itself. Passing it to a worker and back
// would cost two wake-ups, and the appends that arrive meanwhile lose little by sharing the next group. On a
// large machine, which allows more writes in flight, that holds only for a lone append: the writer is its first limit.
func (w *writer) writesQuickly(g *groupWrite) bool {
	if len(g.group) > 1 && w.MaxInFlight() > smallMachineWrites {
		return false
	}
	return len(w.pending) == 1 && g.staging.size <= quickGroupBytes && w.lastWasQuick
}

// canStartWrite reports whether another group may be in flight.
func (w *writer) canStartWrite() bool {
	if len(w.pending) >= w.MaxInFlight() {
		return false
	}
	if len(w.pending) < 2 {
		return true
	}
	missing := w.o.ExtraWriteBytes
	for i := 0; i < len(w.backlog) && missing > 0; i++ {
		missing -= appendSize(&w.backlog[i])
	}
	return missing <= 0
}

// copying reports whether a group with relocated entries or keyed records is in flight.
func (w *writer) copying() bool {
	for _, g := range w.pending {
		if g.hasCopies {
			return true
		}
	}
	return false
}

// wakeTime returns when the writer must run even if no event or append arrives.
func (w *writer) wakeTime() host.Instant {
	if w.delayedUntil != 0 {
		return w.delayedUntil
	}
	if len(w.pending) > 0 {
		return host.Never
	}
	return w.deadline
}

// complete records a finished write, and acknowledges every group that is now durable along with its predecessors.
func (w *writer) complete(g *groupWrite) {
	g.done = true
	for len(w.pending) > 0 && w.pending[0].done && w.failed == nil {
		next := w.pending[0]
		if next.err != nil {
			// The log fails, and later groups are not acknowledged even if their writes succeeded. Recovery stops at
			// this group if it is torn, and would not find them.
			w.failed = next.err
			return
		}
		w.pending = append(w.pending[:0], w.pending[1:]...)
		w.onDurable(next)
	}
}

// onDurable acknowledges the appends of a durable group, and retires and frees the files that are no longer needed.
func (w *writer) onDurable(g *groupWrite) {
	w.writeLatencies.Observe(int64(g.ended.Sub(g.began)))
	w.lastWasQuick = g.ended.Sub(g.began) < quickWrite
	w.groupSizes.Observe(g.staging.size)
	w.appendsPerGroup.Observe(int64(len(g.group)))
	w.writtenBytes.Add(g.staging.size)
	w.durable.Add(1)
	w.observeGroup(g)
	w.deadline = g.ended.Add(w.o.MarkAfter)
	// Recovery now reaches at least this group, so it no longer needs the files before g.firstFile.
	w.retireFreed(g.firstFile)
	w.noteChanges(g)
	g.group = notifyDone(g.group, nil)
	w.releaseWorker(g)
	w.reclaim()
	w.assertInvariants()
	// Request the next file once a quarter of the tail is used, so that it is ready before the tail is full.
	if w.nextFile == nil && w.requestedSize == 0 && w.tailOffset > w.tail.header.size/4 {
		w.requestFile(0)
	}
	w.publishPressure()
}

// releaseWorker makes the worker of a completed group idle. The worker keeps enough staging memory for a full group. A
// group with only deferred work indicates an idle log: its worker then keeps one chunk, and the others none.
func (w *writer) releaseWorker(g *groupWrite) {
	g.staging.shrink(w.o.GroupBytes/g.staging.chunkSize + 1)
	if !g.needsMark {
		g.staging.shrink(1)
		for _, other := range w.idle {
			other.write.staging.shrink(0)
		}
	}
	g.slices, g.file, g.done = nil, nil, false
	w.idle = append(w.idle, g.worker)
}

// awaitWrites waits until no group is in flight or the log has failed.
func (w *writer) awaitWrites() {
	for len(w.pending) > 0 && w.failed == nil {
		w.waiter.Wait()
		w.handleEvents()
	}
}

// stopWorkers stops the workers and fails the groups that are still in flight.
func (w *writer) stopWorkers() {
	for _, worker := range w.workers {
		worker.requests.Close()
		worker.ended.Get()
	}
	for _, g := range w.pending {
		g.group = notifyDone(g.group, w.failed)
	}
	w.pending = nil
	for _, worker := range w.workers {
		worker.write.staging.shrink(0)
	}
}
