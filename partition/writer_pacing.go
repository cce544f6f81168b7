package partition

import (
	"time"

	"millrace/node/host"
)

// Partitions that grow at the same rate fill their chunks together, and a checkpoint flushes all of them at once. On a
// saturated disk such a burst delays the writes that acknowledgements wait for, so the writers spread it out.

const (
	// pausePerMiB is a writer's pause after writing 1 MiB while the queues are empty. It falls to zero as they fill, so
	// the writers keep up with any load.
	pausePerMiB = 80 * time.Millisecond
	// minPacedBytes is the least that a write counts as, because it uses a disk operation.
	minPacedBytes = 32 << 10
	// maxPacing is how long a writer may pace the requests that it took together. It limits the delay of a checkpoint.
	maxPacing = 500 * time.Millisecond
	// A volume without the WAL counts as saturated for saturatedFor after a writer has needed saturatedBusy for the
	// requests that it took together. Its load comes in bursts, which may be a checkpoint interval apart.
	saturatedBusy = 200 * time.Millisecond
	saturatedFor  = 30 * time.Second
	// A log that waits for the queues checks them at growing intervals.
	minQueuePoll = time.Millisecond
	maxQueuePoll = 32 * time.Millisecond
)

// Saturated reports whether the disk with the segments has recently been at its limit.
func (s *Shared) Saturated() bool {
	if s.o.OwnVolume {
		until := *s.saturatedUntil.Peek()
		return until != 0 && s.host.Clock.Now() < until
	}
	return s.o.Saturated != nil && s.o.Saturated()
}

// FirstWrites counts how often a log has been appended to for the first time since its last checkpoint.
func (s *Shared) FirstWrites() int64 { return s.firstWrites.Peek() }

// observeBusy notes that a writer has been executing requests since began.
func (s *Shared) observeBusy(began host.Instant) {
	if !s.o.OwnVolume {
		return
	}
	if now := s.host.Clock.Now(); now.Sub(began) >= saturatedBusy {
		s.saturatedUntil.Store(new(now.Add(saturatedFor)))
	}
}

// saturated reports whether background work should leave the disk to writes that acknowledgements wait for.
func (s *Shared) saturated() bool {
	return s.Saturated() && s.closing.Load() == 0
}

// chunkSizeFor adjusts the size that a log prefers for its next chunk. Each chunk costs a disk operation.
func (s *Shared) chunkSizeFor(preferred int) int {
	large, tails := s.o.ChunkUnderPressure, s.tails.Load()
	if preferred < large && (s.o.OwnVolume || s.saturated()) && tails < s.o.TailBytes {
		return large
	}
	if s.o.OwnVolume && tails > s.o.TailBytes/2 {
		return min(preferred, large) // a few very large chunks would leave only small ones to the other logs
	}
	return preferred
}

// awaitQueue waits for a log's previous write. On a volume without the WAL it also returns once the queues are within
// their limit: that write may be the last in a long queue, and the disk would then be idle until the chunks fill again.
func (s *Shared) awaitQueue(previous *host.Future[error]) error {
	if !s.o.OwnVolume {
		return previous.Get()
	}
	for pause := minQueuePoll; s.queued.Load() > s.o.QueueBytes; pause = min(2*pause, maxQueuePoll) {
		if err, done := previous.GetUntil(s.host.Clock.Now().Add(pause)); done {
			return err
		}
	}
	return nil
}

// pace pauses after the given writes, for at most limit, and returns the time that it took. It returns as soon as a
// sync is queued, because an acknowledgement then waits for this writer.
func (w *writer) pace(written []writeOp, limit time.Duration) time.Duration {
	s := w.shared
	if written[0].kind != writeChunk || s.o.OwnVolume || !s.saturated() {
		return 0
	}
	bytes := 0
	for i := range written {
		bytes += written[i].to - written[i].from
	}
	longest := pausePerMiB * time.Duration(max(bytes, minPacedBytes)) >> 20
	longest = longest * time.Duration(s.o.Writers) / defaultWriters // the same total rate for any number of writers
	began := s.host.Clock.Now()
	for {
		free := 1 - float64(s.queued.Load())/float64(s.o.QueueBytes*3/4)
		pause := min(time.Duration(free*float64(longest)), limit)
		took := s.host.Clock.Now().Sub(began)
		if took >= pause || w.queuedSyncs.Load() > 0 {
			return took
		}
		w.waiter.WaitUntil(began.Add(pause))
	}
}
