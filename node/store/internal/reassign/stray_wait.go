package reassign

import (
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
)

// The copy that a recovered catalog names may be older than a stray (stray.go) on a broker that is still down. Using it would
// discard the stray, so it stays offline until the brokers have had the time to reclaim theirs.

// StrayTimeout is for how long all brokers must be present before a stray is no longer expected.
const StrayTimeout = 10 * time.Second

// StrayWait is the time that brokers get to reclaim their strays, before a copy that was sealed for a lost move is used again.
type StrayWait struct {
	// present is for how long all brokers were seen to be present, up to lastCheck.
	present   time.Duration
	lastCheck host.Instant
}

// Over reports whether all brokers have been present for StrayTimeout. The caller polls it.
func (w *StrayWait) Over(now host.Instant, allPresent bool) bool {
	// Nothing is known about the brokers during a long pause between two checks.
	w.present += min(now.Sub(w.lastCheck), time.Second)
	w.lastCheck = now
	if !allPresent {
		w.present = 0
	}
	return w.present >= StrayTimeout
}

// Absent reports whether a broker is unreachable or fenced, and may return with its data directory.
func (s *Manager) Absent(image *catalog.Image, b *catalog.Broker) bool {
	// A broker registers only after it has reported its strays.
	away := b.Fenced || !s.Node.Alive(b.Node) || recovery.AbsentSinceRecovery(image, b.Node)
	return away && !image.DeclaredLost(b.Directory)
}

// AllBrokersPresent reports whether no broker is Absent.
func (s *Manager) AllBrokersPresent(image *catalog.Image) bool {
	for _, b := range image.Brokers.All {
		if s.Absent(image, b) {
			return false
		}
	}
	return true
}

// awaitsStray reports whether a sealed partition must stay sealed, because a stray may have newer records.
func (m *mover) awaitsStray(image *catalog.Image, e moveStep) bool {
	_, p, ok := image.Partition(e.id)
	if !ok || !recovery.SealedForLostMove(image, p, e.place.Passage) {
		return false
	}
	return !m.strayWait.Over(m.Host.Clock.Now(), m.AllBrokersPresent(image))
}

// fencedWait is the wait for strays of the fenced shards, which have no mover.
type fencedWait struct {
	lock host.Mutex
	StrayWait
}

// fencedAwaitsStray reports whether a move must not copy a partition from a fenced shard, because a stray may have newer records.
func (s *Manager) fencedAwaitsStray(
	image *catalog.Image, listed *catalog.Shard, p *catalog.Partition, m *catalog.Move, local shard.Passage,
) (awaits bool) {
	if !recovery.MayBeElsewhere(image, p) {
		return false
	}
	if m.Reclaims {
		return true
	}
	sealed := local.Number != m.Number && recovery.SealedForLostMove(image, p, local)
	if !sealed && !recovery.MayHaveLostEvacuation(image, listed) {
		return false
	}
	now, allPresent := s.Host.Clock.Now(), s.AllBrokersPresent(image)
	s.fencedWait.lock.Do(func() { awaits = !s.fencedWait.Over(now, allPresent) })
	return awaits
}
