package partition

import (
	"time"

	"millrace/node/host"
)

// This file limits the writers' queues. Append and Stage never wait for them, because the owner of a log must go on
// sending heartbeats. The owner asks QueueWait before it appends, and lets another task wait (decision 61).

const (
	// Above Options.QueueBytes only the logs with an outstanding write wait, so that a busy log delays no other. Above
	// fullQueueFactor times as much all logs wait, since a thousand of them could otherwise add a batch each.
	fullQueueFactor = 2
	// Urgent appends wait only above urgentQueueFactor times Options.QueueBytes.
	urgentQueueFactor = 4
	// A task that waits for the queues checks them at growing intervals.
	minQueuePoll = time.Millisecond
	maxQueuePoll = 32 * time.Millisecond
)

// QueueFull reports whether the writers' queues exceed their limit. Unless they do, no log has a QueueWait.
func (s *Shared) QueueFull() bool { return s.queued.Peek() > s.o.QueueBytes }

// WriterProgress returns how many requests the writers have completed, and whether bytes wait for them.
func (s *Shared) WriterProgress() (completed int64, busy bool) {
	return s.completed.Peek(), s.queued.Peek() > 0
}

// PlannedAppend describes the batches that the owner of a log is about to append.
type PlannedAppend struct {
	// Bytes is at least their size. Rolls is set if they start a new segment.
	Bytes int
	Rolls bool
	// Urgent is set if clients have no leader until they are appended.
	Urgent bool
}

// QueueWait is what an append must wait for. Any task may use it.
type QueueWait struct {
	shared *Shared
	// previous completes when the log's last completed chunk is written. It is nil if the append does not depend on
	// that.
	previous *host.Future[error]
	// limit is the size of the queues above which the append waits in any case.
	limit int64
}

// QueueWait returns nil if the owner may append now. Otherwise it should first have the result's Wait called.
func (l *Log) QueueWait(a PlannedAppend) *QueueWait {
	t, s := &l.tail, l.shared
	if len(t.stage.batches) > 0 {
		if t.stage.batches[0].synced { // its entry stays in flight until the bytes have left the queue
			return nil
		}
	} else if !a.Rolls && t.chunk != nil && a.Bytes < len(t.chunk.mem)-t.used { // it adds nothing to the queue
		return nil
	}
	w := QueueWait{shared: s, previous: t.lastWrite, limit: fullQueueFactor * s.o.QueueBytes}
	if a.Urgent {
		w.previous, w.limit = nil, urgentQueueFactor*s.o.QueueBytes
	}
	if !w.lasts() {
		return nil
	}
	return new(w)
}

// lasts reports whether the append still has to wait.
func (w *QueueWait) lasts() bool {
	queued := w.shared.queued.Load()
	return queued > w.limit || (queued > w.shared.o.QueueBytes && outstanding(w.previous))
}

// Wait returns when the append may proceed. After a write error the queues empty at once, and Append reports it.
func (w *QueueWait) Wait() {
	clock := w.shared.host.Clock
	for pause := minQueuePoll; w.lasts(); pause = min(2*pause, maxQueuePoll) {
		w.shared.hurry()
		if outstanding(w.previous) {
			w.previous.GetUntil(clock.Now().Add(pause))
		} else {
			clock.Sleep(pause)
		}
	}
}

// outstanding reports whether a write, which may be nil, has not completed.
func outstanding(write *host.Future[error]) bool {
	if write == nil {
		return false
	}
	_, done := write.Try()
	return !done
}
