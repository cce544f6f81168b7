package startcmd

import (
	"io"
	"slices"
	"sync"
	"time"
)

const (
	// logPatience is how long a task waits for its log line to be written. It is far below the election timeout.
	logPatience = 50 * time.Millisecond
	// maxQueuedLines limits the lines that wait for a blocked log. Later ones are dropped.
	maxQueuedLines = 1000
	// logDrainTime is how long a stopping broker waits for a blocked log.
	logDrainTime = 5 * time.Second
)

// logWriter writes log lines in order, and holds up its callers only briefly. The log may be a file on the disk that
// hangs, or a pipe that nobody reads, and a shard that waited for it would miss its heartbeats.
type logWriter struct {
	out io.Writer
	// reportDropped is called without the lock, once the log works again.
	reportDropped func(lines int)

	mu sync.Mutex
	// written is closed when the latest line has been written. It is nil before the first.
	written chan struct{}
	// queued counts the unwritten lines, and dropped those that did not fit.
	queued, dropped int
}

// Write takes one line. It waits for that only if all earlier lines are written. A log's errors cannot be reported.
func (w *logWriter) Write(line []byte) (int, error) {
	w.mu.Lock()
	if w.queued >= maxQueuedLines {
		w.dropped++
		w.mu.Unlock()
		return len(line), nil
	}
	blocked, previous, written := w.queued > 0, w.written, make(chan struct{})
	w.queued, w.written = w.queued+1, written
	w.mu.Unlock()
	go w.writeAfter(previous, slices.Clone(line), written)
	if !blocked {
		awaitClosed(written, logPatience)
	}
	return len(line), nil
}

func (w *logWriter) writeAfter(previous <-chan struct{}, line []byte, written chan<- struct{}) {
	if previous != nil {
		<-previous
	}
	_, _ = w.out.Write(line)
	w.mu.Lock()
	dropped := 0
	if w.queued--; w.queued == 0 {
		dropped, w.dropped = w.dropped, 0
	}
	w.mu.Unlock()
	close(written)
	if dropped > 0 {
		w.reportDropped(dropped)
	}
}

// drain waits for the lines so far, before the process exits.
func (w *logWriter) drain() {
	w.mu.Lock()
	written := w.written
	w.mu.Unlock()
	if written != nil {
		awaitClosed(written, logDrainTime)
	}
}

func awaitClosed(c <-chan struct{}, limit time.Duration) {
	select {
	case <-c:
	case <-time.After(limit):
	}
}
