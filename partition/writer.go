package partition

import (
	"errors"
	"fmt"
	"slices"

	"millrace/node/host"
)

type writeKind uint8

const (
	// writeChunk writes the block-aligned bytes [from, to) of a chunk, followed by paddedBlock if that is set.
	writeChunk writeKind = iota
	// prepareDirectory creates and clears the directory of a new log.
	prepareDirectory
	// createSegment creates the file of an empty segment.
	createSegment
	// finishSegment truncates a rolled segment's file to size, which removes its padding, and closes it.
	finishSegment
	// syncSegment makes the earlier writes to a segment durable.
	syncSegment
	// writeIndex writes index blocks.
	writeIndex
	// omitIndex records that a rolled segment needs no index file.
	omitIndex
	// barrier completes done once all earlier writes and syncs have finished.
	barrier
	// endSegment closes a released segment's file, and schedules its deletion if deleteOnRelease is set.
	endSegment
	// trimCache evicts chunks if the node's caches exceed their limit.
	trimCache
	// keepSpare adds a file to the writer's spares.
	keepSpare
	// expireSpares frees the spares that exceed the space limit or are too old.
	expireSpares
	// trimSpare truncates the stale bytes at the end of a recycled file.
	trimSpare
)

// writeOp is a request to a writer. Requests are executed in the order in which they were posted, but see promoteSyncs.
type writeOp struct {
	kind        writeKind
	seg         *segment
	chunk       *chunk
	from, to    int
	paddedBlock *host.Buffer
	// complete marks the last write of a chunk, after which the log's reference passes to the writer's cache.
	complete bool
	// flush marks a checkpoint's write of a chunk that is still being appended to.
	flush bool
	// endsSegment marks the last chunk of a rolled segment.
	endsSegment bool
	// awaited is set by promoteSyncs.
	awaited bool
	// size is the segment's final length for finishSegment, and the length that the index covers for writeIndex.
	size  int64
	index indexWrite
	done  *host.Future[error]
	// onSynced is called when a syncSegment is done.
	onSynced  func(error)
	spare     *spare
	directory *directoryWork
}

// queuedBytes returns what a write counts towards Options.QueueBytes. A flush takes no memory beyond the tails, so a
// checkpoint of many partitions blocks no append.
func (op *writeOp) queuedBytes() int64 {
	if op.flush {
		return 0
	}
	if op.endsSegment { // a tiny segment has no whole block, but keeps a chunk and a padded block until it is written
		return int64(len(op.chunk.mem) + host.Align)
	}
	return int64(op.to - op.from)
}

// writer is a task that writes segment and index files. A node has several; each log always uses the same one, which
// keeps its writes in order.
type writer struct {
	shared *Shared
	queue  *host.Queue[writeOp]
	waiter host.Waiter // woken by queue
	syncer *syncer
	// queuedSyncs counts the syncSegment requests that have not been executed, and executedSyncs the others.
	queuedSyncs, executedSyncs *host.Counter
	// awaitsSyncer is 1 while the writer waits for a sync.
	awaitsSyncer *host.Counter
	// open lists the segments open for writing, least recently used first.
	open []openWrite
	// syncing is set if a sync has been requested since the last barrier.
	syncing bool
	cache   cache
	spares  spares
	err     error
}

type openWrite struct {
	seg  *segment
	file host.File
	// synced completes with the file's most recently requested sync. It is nil if a barrier has seen the last one end.
	synced *host.Future[error]
}

// close waits for outstanding syncs and closes the file.
func (w *writer) close(o *openWrite) error {
	err := w.awaitSync(o)
	return errors.Join(err, o.file.Close())
}

// awaitSync waits for the file's outstanding syncs.
func (w *writer) awaitSync(o *openWrite) error {
	if o.synced == nil {
		return nil
	}
	w.awaitsSyncer.Add(1)
	defer w.awaitsSyncer.Add(-1)
	w.shared.writerProgress.Wake()
	return o.synced.Get()
}

func (w *writer) post(op writeOp) {
	if !w.queue.Post(op) && op.done != nil {
		op.done.Set(ErrDropped)
	}
}

func (w *writer) run() {
	var ops []writeOp
	for {
		more := true
		ops, more = w.queue.Take(ops[:0])
		if !more {
			break
		}
		w.prepare(ops)
		began := w.shared.host.Clock.Now()
		// Syncs are promoted only after another request has run, so that a stream of them cannot stop a checkpoint.
		for rest, promote := ops, true; len(rest) > 0; {
			if promote {
				rest = w.takeSyncs(rest)
			}
			n := coalescedOps(rest)
			promote = !rest[0].awaited
			w.execute(rest[:n])
			w.shared.completed.Add(1)
			rest = rest[n:]
			w.shared.observeBusy(began)
		}
		clear(ops)
	}
	w.releaseSpares()
	for i := range w.open {
		w.close(&w.open[i])
	}
	w.syncer.queue.Close()
	w.cache.clear()
}

// prepare calls Options.BeforeWrites, unless the requests are only housekeeping.
func (w *writer) prepare(ops []writeOp) {
	changesSegment := func(op writeOp) bool { return op.seg != nil }
	if before := w.shared.o.BeforeWrites; before != nil && w.err == nil && slices.ContainsFunc(ops, changesSegment) {
		if w.err = before(); w.err != nil {
			w.shared.fail(w.err)
		}
	}
}

// maxWriteBytes limits the size of a coalesced write.
const maxWriteBytes = 4 << 20

// coalescedOps returns how many leading ops to execute together. Only contiguous chunk writes to one segment are
// combined.
func coalescedOps(ops []writeOp) int {
	if ops[0].kind != writeChunk {
		return 1
	}
	bytes := ops[0].to - ops[0].from
	for i := 1; i < len(ops); i++ {
		last, next := &ops[i-1], &ops[i]
		if next.kind != writeChunk || next.seg != last.seg || last.paddedBlock != nil {
			return i
		}
		if next.chunk.at+int64(next.from) != last.chunk.at+int64(last.to) {
			return i
		}
		bytes += next.to - next.from
		if bytes > maxWriteBytes {
			return i
		}
	}
	return len(ops)
}

// execute performs one request, or several coalesced writes. After the first failure it only closes files, and fails
// all requests. The node must then stop; the WAL still has everything after the durable checkpoint.
func (w *writer) execute(ops []writeOp) {
	var err error
	switch {
	case w.err == nil || ops[0].kind == endSegment:
		err = w.dispatch(ops)
	case ops[0].kind == syncSegment:
		ops[0].onSynced(w.err)
	}
	if err != nil && w.err == nil {
		w.err = err
		w.shared.fail(err)
	}
	for i := range ops {
		op := &ops[i]
		if op.kind == writeChunk {
			w.wrote(op)
		}
		if op.kind == syncSegment {
			w.queuedSyncs.Add(-1)
			w.executedSyncs.Add(1)
			w.shared.writerProgress.Wake()
		}
		if op.done != nil {
			op.done.Set(w.err)
		}
	}
}

func (w *writer) dispatch(ops []writeOp) error {
	switch op := &ops[0]; op.kind {
	case writeChunk:
		return w.writeChunks(ops)
	case createSegment:
		if _, err := w.file(op.seg); err != nil {
			return fmt.Errorf("create segment %s: %w", op.seg.name, err)
		}
	case syncSegment:
		return w.sync(op)
	case barrier:
		return w.awaitSyncs()
	case finishSegment:
		return w.finish(op)
	case writeIndex:
		defer op.seg.settleFile(&op.seg.pending.index)
		return w.shared.writeIndex(op.seg, op.index, op.size)
	case omitIndex:
		op.seg.settleFile(&op.seg.pending.index)
	case endSegment:
		return w.end(op.seg)
	case trimCache:
		w.cache.trim()
	case keepSpare:
		w.spares.files = append(w.spares.files, *op.spare)
	case expireSpares:
		return w.expireSpares()
	case prepareDirectory:
		return op.directory.run(op.seg)
	case trimSpare:
		return w.trimSpare(op.seg)
	}
	return nil
}

func (w *writer) writeChunks(ops []writeOp) error {
	first := &ops[0]
	o, err := w.file(first.seg)
	if err != nil {
		return fmt.Errorf("write segment %s: %w", first.seg.name, err)
	}
	at := first.chunk.at + int64(first.from)
	var slices [][]byte
	for i := range ops {
		op := &ops[i]
		if op.from < op.to {
			slices = append(slices, op.chunk.mem[op.from:op.to])
		}
		if op.paddedBlock != nil {
			slices = append(slices, op.paddedBlock.Bytes())
		}
	}
	end := at
	for _, b := range slices {
		end += int64(len(b))
	}
	if err := w.writePieces(o.file, at, end, slices); err != nil {
		return fmt.Errorf("write segment %s at %d: %w", first.seg.name, at, err)
	}
	w.spares.wrote(first.seg, end)
	return nil
}

// wrote releases the buffers of a finished write, and moves a complete chunk to the cache unless the writer has failed.
func (w *writer) wrote(op *writeOp) {
	w.shared.queued.Add(-op.queuedBytes())
	w.shared.written.Add(int64(op.to - op.from))
	if op.paddedBlock != nil {
		op.paddedBlock.Release()
	}
	if !op.complete {
		op.chunk.ref.Release()
		return
	}
	if w.err != nil {
		return // keep the reference: readers would not find the chunk's bytes in the file
	}
	if !w.cache.add(op.chunk) {
		for _, other := range w.shared.writers {
			if other != w {
				other.post(writeOp{kind: trimCache})
			}
		}
	}
}

// file returns the segment's file, open for direct writes. For a new segment it reuses a spare or creates the file. The
// directory entry becomes durable with the SyncAll of the first checkpoint that lists the segment.
func (w *writer) file(g *segment) (*openWrite, error) {
	for i, o := range slices.Backward(w.open) {
		if o.seg == g {
			if i < len(w.open)-1 {
				copy(w.open[i:], w.open[i+1:])
				w.open[len(w.open)-1] = o
			}
			return &w.open[len(w.open)-1], nil
		}
	}
	if len(w.open) >= w.shared.o.OpenWriters {
		if err := w.close(&w.open[0]); err != nil {
			return nil, err
		}
		w.open = append(w.open[:0], w.open[1:]...)
	}
	var file host.File
	var err error
	if g.exists || w.spares.take(g) {
		file, err = w.shared.host.Disk.Open(g.name+logSuffix, host.Mode{Direct: true})
	} else {
		file, err = w.shared.createFile(g.name+logSuffix, host.Mode{Direct: true})
	}
	if err != nil {
		return nil, err
	}
	g.exists = true
	g.settleFile(&g.pending.log)
	w.open = append(w.open, openWrite{seg: g, file: file})
	return &w.open[len(w.open)-1], nil
}

func (w *writer) closeFile(g *segment) error {
	for i, o := range w.open {
		if o.seg == g {
			w.open = append(w.open[:i], w.open[i+1:]...)
			return w.close(&o)
		}
	}
	return nil
}

// sync passes a syncSegment request to the syncer without waiting for it.
func (w *writer) sync(op *writeOp) error {
	o, err := w.file(op.seg)
	if err != nil {
		err = fmt.Errorf("sync segment %s: %w", op.seg.name, err)
		op.onSynced(err)
		return err
	}
	o.synced, w.syncing = host.NewFuture[error](w.shared.host.Tasks), true
	w.syncer.queue.Post(syncRequest{name: op.seg.name, file: o.file, callbacks: []func(error){op.onSynced}, done: o.synced})
	return nil
}

// awaitSyncs waits for all outstanding syncs. A checkpoint must not overtake one: if that sync failed, the checkpoint's
// own SyncAll could still succeed, and declare lost data durable.
func (w *writer) awaitSyncs() error {
	if !w.syncing { // a checkpoint posts a barrier for each partition
		return nil
	}
	for i := range w.open {
		if err := w.awaitSync(&w.open[i]); err != nil {
			return err
		}
		w.open[i].synced = nil
	}
	w.syncing = false
	return nil
}

func (w *writer) finish(op *writeOp) error {
	err := w.truncate(op.seg, op.size)
	if err == nil {
		err = w.closeFile(op.seg)
	}
	if err != nil {
		return fmt.Errorf("finish segment %s: %w", op.seg.name, err)
	}
	return nil
}

// truncate waits for the segment's outstanding syncs, and then truncates its file to size.
func (w *writer) truncate(g *segment, size int64) error {
	o, err := w.file(g)
	if err == nil {
		err = w.awaitSync(o)
	}
	if err == nil {
		err = o.file.Truncate(size)
	}
	if err == nil {
		w.spares.untrack(g)
	}
	return err
}

func (w *writer) end(g *segment) error {
	var err error
	if !g.deleteOnRelease && w.err == nil { // the file is kept, so leave no stale batches in it
		err = w.trimSpare(g)
	}
	err = errors.Join(err, w.closeFile(g))
	w.spares.untrack(g)
	g.settleFile(&g.pending.log)
	g.settleFile(&g.pending.index)
	if g.deleteOnRelease {
		w.shared.removals.Post(removal{seg: g})
	} else {
		g.charge.release()
		g.dirRef.Release()
	}
	if err != nil {
		return fmt.Errorf("end segment %s: %w", g.name, err)
	}
	return nil
}
