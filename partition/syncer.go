package partition

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"millrace/node/host"
)

const (
	// maxConcurrentSyncs is how many files a syncer syncs at once on a saturated volume, where each waits in a queue.
	maxConcurrentSyncs = 8
	// maxSyncDelay limits how long a sync waits there for the writes of other writers.
	maxSyncDelay = 150 * time.Millisecond
)

// syncer is the task that syncs segment files for one writer, so that the writer can continue in the meantime.
type syncer struct {
	shared *Shared
	queue  *host.Queue[syncRequest]
	waiter host.Waiter // woken by queue
	err    error
}

// syncRequest asks to make all completed writes to a file durable.
type syncRequest struct {
	name      string
	file      host.File
	callbacks []func(error)
	done      *host.Future[error]
}

func (s *syncer) run() {
	var requests []syncRequest
	for {
		more := true
		if requests, more = s.queue.Take(requests[:0]); !more {
			return
		}
		together := s.shared.Saturated()
		if together {
			s.awaitOtherWrites()
			requests, _ = s.queue.Drain(requests)
		}
		distinct := requests[:0]
		for i := range requests {
			if !s.coalesce(requests[i:]) {
				distinct = append(distinct, requests[i])
			}
		}
		step := 1
		if together {
			step = maxConcurrentSyncs
		}
		for some := range slices.Chunk(distinct, step) {
			s.execute(some)
		}
		clear(requests)
	}
}

// awaitOtherWrites waits until the writes before all queued syncs are complete. The sync of a file that has grown
// commits the file system's journal, which costs about six operations, and one commit covers all completed writes.
func (s *syncer) awaitOtherWrites() {
	x := s.shared
	x.writerProgress.Add(s.waiter)
	defer x.writerProgress.Remove(s.waiter)
	targets := make([]int64, len(x.writers))
	for i, w := range x.writers {
		targets[i] = w.executedSyncs.Load() + w.queuedSyncs.Load()
	}
	deadline := x.host.Clock.Now().Add(maxSyncDelay)
	for i, w := range x.writers {
		// A writer that waits for a syncer makes no progress meanwhile.
		for w.executedSyncs.Load() < targets[i] && w.awaitsSyncer.Load() == 0 {
			if x.host.Clock.Now() >= deadline {
				return
			}
			s.waiter.WaitUntil(deadline)
		}
	}
}

// coalesce moves the callbacks of requests[0] to a later request for the same file, and reports whether there is one.
// The first request's done is then never set: the writer waits only for a file's latest request.
func (s *syncer) coalesce(requests []syncRequest) bool {
	for i := range requests[1:] {
		if later := &requests[i+1]; later.file == requests[0].file {
			later.callbacks = append(requests[0].callbacks, later.callbacks...)
			return true
		}
	}
	return false
}

// execute syncs files concurrently, and reports the result. After one failure all later requests fail too, because a
// repeated fsync can succeed although data was lost.
func (s *syncer) execute(requests []syncRequest) {
	if s.err == nil {
		if s.err = s.syncAll(requests); s.err != nil {
			s.shared.fail(s.err)
		}
	}
	for _, o := range requests {
		for _, callback := range o.callbacks {
			callback(s.err)
		}
		o.done.Set(s.err)
	}
}

// syncAll returns when all syncs have, with the first error.
func (s *syncer) syncAll(requests []syncRequest) error {
	var others []*host.Future[error]
	for i := range requests[1:] {
		result := host.NewFuture[error](s.shared.host.Tasks)
		others = append(others, result)
		s.shared.host.Tasks.Go("segment sync", func() { result.Set(requests[i+1].sync()) })
	}
	err := requests[0].sync()
	for _, result := range others {
		err = cmp.Or(err, result.Get())
	}
	return err
}

func (o *syncRequest) sync() error {
	if err := o.file.Sync(); err != nil {
		return fmt.Errorf("sync segment %s: %w", o.name, err)
	}
	return nil
}
