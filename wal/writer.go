package wal

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"

	"millrace/node/host"
)

// writer is the task that assembles groups and acknowledges them in order. It owns the ledger and the end of the log.
type writer struct {
	*Log
	ledger  *ledger
	staging *staging // buffer of the group being assembled
	inFlight
	erasure

	backlog       []Append // appends taken from the queue but not yet assigned to a group
	indivisible   int      // number of appends at the front of the backlog that must share a group
	eventBuf      []event
	group         []Append       // appends of the group being assembled
	dirty         []*shardLedger // shards that need a shard record in the next group
	nextFile      *logFile       // the prepared file that will become the tail, or nil
	requestedSize int64          // size of the file requested from the file manager; 0 if no request is pending
	tail          *logFile       // the file being written; nil until the first group after Open
	tailOffset    int64          // file offset for the next group
	lastSequence  uint64         // sequence number of the last group assembled or recovered

	files      fileList     // the unfreed files, oldest first, including the tail
	totalBytes int64        // sum of the sizes of files
	freed      []*logFile   // freed files that are not retired yet, oldest first
	relocation *relocation  // nil unless the oldest file is being relocated
	copied     []recordCopy // records read for relocation, to be written with the next group

	scratch [cutRecordBytes]byte
	dataBuf []byte
	parts   [][]byte

	needsMark     bool         // the last group needs a later one, such as a mark, to prove it durable
	deadline      host.Instant // when an idle log writes its deferred work or a mark
	closing       bool         // Close was called and the append queue is drained
	diskFull      bool         // the disk has no space for the next file
	failed        error
	pressureStale bool // the published Pressure is out of date

	loneGroups   int          // the groups since the last one with several appends
	lastGroup    host.Instant // when the last group started under a Shortage.GroupInterval
	delayedUntil host.Instant // when the backlog that groupDue has just delayed is due; otherwise 0

	checksInvariants bool // cached result of host.ChecksInvariants
}

// run is the writer's main loop. It writes groups until the log is closed or fails.
func (w *writer) run() {
	w.deadline = host.Never
	for w.failed == nil {
		more := w.collect()
		if w.failed != nil {
			break
		}
		if !w.groupDue() {
			if !more {
				break
			}
			w.waiter.WaitUntil(w.wakeTime())
			continue
		}
		w.commit()
	}
	w.awaitWrites()
	w.finish()
}

// collect handles pending events and moves queued appends to the backlog. It returns false once the log is closed and
// nothing remains to be written or acknowledged.
func (w *writer) collect() bool {
	w.handleEvents()
	var more bool
	w.backlog, more = w.appends.Drain(w.backlog)
	if !more && len(w.backlog) == 0 && !w.needsMark && len(w.dirty) == 0 && len(w.pending) == 0 {
		return false
	}
	if !more {
		w.closing, w.deadline = true, 0 // write deferred work and the final mark without delay
	}
	return true
}

// handleEvents processes the results of the file manager and the write workers.
func (w *writer) handleEvents() {
	w.eventBuf, _ = w.events.Drain(w.eventBuf[:0])
	for _, e := range w.eventBuf {
		switch {
		case e.err != nil:
			if w.failed == nil {
				w.failed = e.err
			}
		case e.ready != nil:
			w.nextFile, w.requestedSize, w.diskFull = e.ready, 0, false
		case e.written != nil:
			w.complete(e.written)
		case e.diskFull:
			w.diskFull = true
		case e.now > 0:
			w.erase(e.now)
		default:
			w.copied = append(w.copied, e.copied...)
			w.relocation.readDone = true
		}
	}
	clear(w.eventBuf)
}

// groupDue reports whether a group should be written now. Deferrable appends, relocated shard records, marks and the
// group that allows freed files to be retired wait for w.deadline, which groupDue sets if necessary.
func (w *writer) groupDue() bool {
	w.delayedUntil = 0
	if len(w.pending) > 0 && !w.canStartWrite() {
		return false
	}
	if w.relocationDue() {
		return true
	}
	for i := range w.backlog {
		if !w.backlog[i].deferrable() {
			return !w.delaysGroup()
		}
	}
	if len(w.pending) > 0 {
		return false // only deferred work remains, and it waits until no group is in flight
	}
	if len(w.backlog) == 0 && len(w.dirty) == 0 && len(w.freed) == 0 && !w.needsMark {
		w.deadline = host.Never
		return false
	}
	now := w.host.Clock.Now()
	if w.deadline == host.Never {
		w.deadline = now.Add(w.o.MarkAfter)
	}
	return w.deadline <= now
}

// relocationDue reports whether a relocation waits for a group. It advances only when a group becomes durable
// (reclaim). So once its copies are submitted, the groups in flight suffice: each further one would be an empty block
// that fills the tail, and brings the next relocation closer.
func (w *writer) relocationDue() bool {
	if w.relocation == nil || !w.relocation.readDone || w.closing {
		return false
	}
	return len(w.copied) > 0 || len(w.pending) == 0
}

// appendSize returns an upper bound on the encoded size of an append, including a shard record.
func appendSize(a *Append) int {
	n := int(recordHeader{data: cutRecordBytes}.size())
	for i := range a.Entries {
		e := &a.Entries[i]
		data := len(e.Data) + e.Payload.tableSize()
		n += int(recordHeader{data: uint32(data), payload: uint32(e.Payload.InlineSize())}.size())
	}
	for i := range a.State {
		s := &a.State[i]
		n += int(recordHeader{data: uint32(len(s.Key)), payload: uint32(len(s.Value))}.size())
	}
	return n
}

// commit takes up to Options.GroupBytes of appends from the backlog and writes them as one group.
//
// A group's shard records precede all its appends' other records. So an append with Cut must be first in its group, or
// entries submitted before it would survive the cut. An append with Forget must be last, or it would delete the shard
// record of a later append.
func (w *writer) commit() {
	size, n := 0, 0
	for n < len(w.backlog) {
		a := &w.backlog[n]
		size += appendSize(a)
		if n >= max(1, w.indivisible) && (size > w.o.GroupBytes || a.Cut) {
			break
		}
		n++
		if a.Forget {
			break
		}
	}
	w.group = append(w.group[:0], w.backlog[:n]...)
	rest := copy(w.backlog, w.backlog[n:])
	clear(w.backlog[rest:])
	w.backlog, w.indivisible = w.backlog[:rest], 0

	if err := w.ensureSpace(); err != nil {
		w.fail(err)
		return
	}
	if err := w.write(); err != nil {
		w.fail(err)
	}
}

// groupSize returns an upper bound on the size of the next group, including its header and padding.
func (w *writer) groupSize() int64 {
	size := int64(groupHeaderBytes) + int64(len(w.dirty))*recordHeader{data: cutRecordBytes}.size()
	for i := range w.group {
		size += int64(appendSize(&w.group[i]))
	}
	for i := range w.copied {
		size += w.copied[i].at.recordSize()
	}
	return roundUp(size)
}

// ensureSpace switches to the next file if the next group does not fit into the tail. It blocks until a large enough
// file is ready, which on a full disk can take indefinitely.
func (w *writer) ensureSpace() error {
	if w.tail != nil && !w.closesTail && w.tailOffset+w.groupSize() <= w.tail.header.size {
		return nil
	}
	w.waitingForFile.Add(1)
	defer w.waitingForFile.Add(-1)
	if w.nextFile == nil {
		w.fileRequests.Post(fileRequest{}) // ends the file manager's wait for the scheduler
	}
	// Finish all writes to the old file first. Otherwise a crash could tear one of them while a group in the new file
	// survives, and recovery would report the gap in the sequence as corruption.
	w.awaitWrites()
	if w.failed != nil {
		return w.failed
	}
	for {
		// Recompute the size each time: relocated records that arrive during the wait join this group.
		need := headerBlock + w.groupSize()
		if w.nextFile != nil && w.nextFile.header.size >= need {
			w.rotate()
			return nil
		}
		if w.nextFile != nil { // the prepared file is too small for this group
			w.discardNextFile()
		}
		if w.requestedSize == 0 {
			w.requestFile(need)
		}
		w.waiter.Wait()
		w.handleEvents()
		if w.failed != nil {
			return w.failed
		}
		if w.diskFull && w.stopping.Load() > 0 {
			return fmt.Errorf("wal: closed while waiting for space: %w", host.ErrNoSpace)
		}
	}
}

// discardNextFile returns the prepared file to the file manager.
func (w *writer) discardNextFile() {
	w.usableBytes.Add(-w.nextFile.header.size)
	w.fileRequests.Post(fileRequest{retire: w.nextFile})
	w.nextFile, w.closesTail = nil, false
}

// requestFile asks the file manager to prepare the next file, with at least size bytes and normally Options.FileSize.
func (w *writer) requestFile(size int64) {
	w.requestedSize = roundUp(max(size, cmp.Or(w.smallFileSize, w.o.FileSize)))
	w.fileRequests.Post(fileRequest{prepare: w.requestedSize, minSize: roundUp(size)})
}

// rotate makes the prepared next file the tail.
func (w *writer) rotate() {
	w.endTail()
	w.tail, w.nextFile = w.nextFile, nil
	w.tailOffset = headerBlock
	w.ledger.addFile(w.tail.header.number, w.tail.header.size)
	w.files = append(w.files, w.tail)
	w.totalBytes += w.tail.header.size
	w.publishView()
	w.pressureStale = true
}

// publishView publishes the current list of files and the locations of relocated entries to readers.
func (w *writer) publishView() {
	w.view.Store(&view{files: append(fileList(nil), w.files...), moved: w.ledger.relocations()})
}

// notifyDone calls each append's Done with err, and returns the emptied slice for reuse.
func notifyDone(group []Append, err error) []Append {
	for i := range group {
		if done := group[i].Done; done != nil {
			done(err)
		}
	}
	clear(group)
	return group[:0]
}

// fail marks the log as permanently failed, keeping the first error, and fails the appends of the group being
// assembled.
func (w *writer) fail(err error) {
	if w.failed == nil {
		w.failed = err
	}
	for i := range w.group {
		w.group[i].release()
	}
	w.group = notifyDone(w.group, w.failed)
}

// finish shuts the log down: it fails all unacknowledged appends, stops the workers and the file manager, closes the
// files and sets the result of Close.
func (w *writer) finish() {
	err := w.failed
	if err != nil {
		w.host.Log.Error("WAL failed; the node must stop", slog.Any("error", err))
		w.failure.Set(err)
	} else {
		err = ErrClosed
	}
	w.stopWorkers()
	w.appends.Close()
	for more := true; more; {
		w.backlog, more = w.appends.Drain(w.backlog)
		for i := range w.backlog {
			w.backlog[i].release()
		}
		w.group = append(w.group, w.backlog...)
		clear(w.backlog)
		w.backlog = w.backlog[:0]
		w.group = notifyDone(w.group, err)
	}
	w.fileRequests.Close()
	closeErr := w.managerEnded.Get()
	w.handleEvents()
	for i := range w.copied {
		w.copied[i].release()
	}
	for _, f := range append(append(w.files, w.freed...), w.nextFile) {
		if f != nil {
			closeErr = errors.Join(closeErr, f.handle.Close())
		}
	}
	if w.failed != nil {
		w.ended.Set(fmt.Errorf("the write-ahead log failed: %w", w.failed))
		return
	}
	w.ended.Set(closeErr)
}
