package wal

import (
	"fmt"

	"millrace/node/host"
)

// inFlightLimit bounds Options.Abreast. Recovery looks so many groups ahead for a proof that one was durable.
const inFlightLimit = 8

// inFlight is what is on its way to the disk: groups in their order, each written by a pilot. The writer lands them in that
// order, since an acknowledgement needs all groups before its own.
type inFlight struct {
	pending []*groupWrite
	workers []*writeWorker
	idle    []*writeWorker
}

// groupWrite is a group on its way to the disk.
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

// writeWorker is a task that writes one group at a time, with the memory in which it was put together.
type writeWorker struct {
	write  groupWrite
	orders *host.Queue[*groupWrite]
	ended  *host.Future[struct{}]
}

// nextWrite returns the memory for the next group.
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

// startWrite has a group written: by the writer itself when only one may be on its way.
func (w *writer) startWrite(f *groupWrite) {
	w.pending = append(w.pending, f)
	if *w.maxInFlight.Load() > 1 {
		f.worker.orders.Post(f)
		return
	}
	f.write(w.host.Clock)
	w.complete(f)
}

// canStartWrite reports whether another group may be written beside those on their way.
func (w *writer) canStartWrite() bool { return len(w.pending) < *w.maxInFlight.Load() }

// copying reports whether copies of records are on their way.
func (w *writer) copying() bool {
	for _, f := range w.pending {
		if f.copies {
			return true
		}
	}
	return false
}

// wake is when the writer has something to do though nothing happens.
func (w *writer) wake() host.Instant {
	if len(w.pending) > 0 {
		return host.Never
	}
	return w.deadline
}

// complete takes a group that was written, and answers for all those that are durable with all before them.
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

// durable answers those who waited for a group, and does what it made possible.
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

// recycle keeps the memory of a group for the next one, or what a small one needs when the log is idle.
func (w *writer) recycle(f *groupWrite) {
	f.staging.shrink(w.o.GroupBytes/f.staging.chunk + 1)
	if !f.matters {
		f.staging.shrink(1)
	}
	f.slices, f.file, f.done = nil, nil, false
	w.idle = append(w.idle, f.worker)
}

// awaitWrites waits until nothing is on its way, or the log has failed.
func (w *writer) awaitWrites() {
	for len(w.pending) > 0 && w.failed == nil {
		w.waiter.Wait()
		w.handleEvents()
	}
}

// stopWorkers ends the pilots and answers for the groups that a failure has left in the air.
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
