package partition

import (
	"time"

	"millrace/node/host"
)

// This file adapts chunks to the state of the volume.

const (
	// A volume without the WAL counts as saturated for saturatedFor after a writer has needed saturatedBusy for the
	// requests that it took together. Its load comes in bursts, which may be a checkpoint interval apart.
	saturatedBusy = 200 * time.Millisecond
	saturatedFor  = 30 * time.Second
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

// chunkSizeFor adjusts the size that a log prefers for its next chunk. Each chunk costs a disk operation.
func (s *Shared) chunkSizeFor(preferred int) int {
	large, tails := s.o.ChunkUnderPressure, s.tails.Load()
	if preferred < large && (s.o.OwnVolume || s.Saturated()) && tails < s.o.TailBytes {
		return large
	}
	if s.o.OwnVolume && tails > s.o.TailBytes/2 {
		return min(preferred, large) // a few very large chunks would leave only small ones to the other logs
	}
	return preferred
}
