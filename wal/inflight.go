package wal

import (
	"fmt"

	"millrace/node/host"
)

// inFlightLimit is the maximum of Options.Abreast. Recovery looks that many groups ahead for proof that a group was durable.
const inFlightLimit = 8

// inFlight holds the groups that are being written, in log order, each by a worker. The writer completes them in that order,
// because an acknowledgement requires all earlier groups to be durable.
type inFlight struct {
	pending []*groupWrite
	workers []*writeWorker
	idle    []*writeWorker
}

// groupWrite is the write of one group.
type groupWrite struct {
	worker  *writeWorker
	staging staging
	slices  [][]byte
	group   []Append

	file   *file
	offset int64
	first  uint64 // the oldest file that the log needs with this group

	copies  bool // records of an older file are in it
	matters bool // somebody relies on it

	began, ended host.Instant
	done         bool // written, or failed
	err          error
}

// writeWorker is a task that writes one group at a time, and owns the memory in which it is assembled.
type writeWorker struct {
	write  groupWrite
	orders *host.Queue[*groupWrite]
	ended  *host.Future[struct{}]
}

// nextWrite returns the memory for the next group, starting a worker if none is idle.
func (w *writer) nextWrite() *groupWrite {
	if n := len(w.idle); n > 0 {
		p := w.idle[n-1]
		w.idle = w.idle[:n-1]
		return &p.write
	}
	p := &writeWorker{orders: host.NewQueue[*groupWrite](w.host.Tasks, 1, nil), ended: host.NewFuture[struct{}](w.host.Tasks)}
	p.write = groupWrite{worker: p, staging: staging{pool: w.host.Buffers, chunk: w.o.chunkBytes()}}
	w.workers = append(w.workers, p)
	w.host.Tasks.Go("wal.pilot", func() {
		var orders []*groupWrite
		for more := true; more; {
			orders, more = p.orders.Take(orders[:0])
			for _, f := range orders {
				f.write(w.host.Clock)
				w.events.Post(event{written: f})
			}
		}
		p.ended.Set(struct{}{})
	})
	return &p.write
}

func (f *groupWrite) write(clock host.Clock) {
	f.began = clock.Now()
	if err := f.file.handle.WriteAt(f.offset, f.slices...); err != nil {
		f.err = fmt.Errorf("wal: writing %s at offset %d: %w", f.file.name, f.offset, err)
	}
	f.ended = clock.Now()
}

// startWrite hands a group to its worker, or writes it inline if only one may be in flight.
func (w *writer) startWrite(f *groupWrite) {
	w.pending = append(w.pending, f)
	if *w.maxInFlight.Load() > 1 {
		f.worker.orders.Post(f)
		return
	}
	f.write(w.host.Clock)
	w.complete(f)
}

// canStartWrite reports whether another group may be in flight.
func (w *writer) canStartWrite() bool { return len(w.pending) < *w.maxInFlight.Load() }

// copying reports whether a group with copied records is in flight.
func (w *writer) copying() bool {
	for _, f := range w.pending {
		if f.copies {
			return true
		}
	}
	return false
}

// wake returns when the writer must run even without an event.
func (w *writer) wake() host.Instant {
	if len(w.pending) > 0 {
		return host.Never
	}
	return w.deadline
}

// complete records a finished write, and acknowledges every group that is now durable along with its predecessors.
func (w *writer) complete(f *groupWrite) {
	f.done = true
	for len(w.pending) > 0 && w.pending[0].done && w.failed == nil {
		next := w.pending[0]
		if next.err != nil {
			w.failed = next.err
			return
		}
		w.pending = append(w.pending[:0], w.pending[1:]...)
		w.durable(next)
	}
}

// durable acknowledges the appends of a group and frees the files that it made obsolete.
func (w *writer) durable(f *groupWrite) {
	w.writes.Observe(int64(f.ended.Sub(f.began)))
	w.groups.Observe(f.staging.size)
	w.shared.Observe(int64(len(f.group)))
	w.wrote.Add(f.staging.size)
	w.deadline = f.ended.Add(w.o.MarkAfter)
	w.dismiss(f.first)
	f.group = answer(f.group, nil)
	w.recycle(f)
	w.reclaim()
	if w.ready == nil && w.asked == 0 && w.used > w.tail.header.size/4 {
		w.ask(0)
	}
	w.publish()
}

// recycle keeps the memory of a group for the next one, or only enough for a small group if the log is idle.
func (w *writer) recycle(f *groupWrite) {
	f.staging.shrink(w.o.GroupBytes/f.staging.chunk + 1)
	if !f.matters {
		f.staging.shrink(1)
	}
	f.slices, f.file, f.done = nil, nil, false
	w.idle = append(w.idle, f.worker)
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
	for _, p := range w.workers {
		p.orders.Close()
		p.ended.Get()
	}
	for _, f := range w.pending {
		f.group = answer(f.group, w.failed)
	}
	w.pending = nil
	for _, p := range w.workers {
		p.write.staging.shrink(0)
	}
}
