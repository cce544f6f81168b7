package buckets

import (
	"time"

	"millrace/internal/base/tasks"
	"millrace/node/internal/copyguard"
)

// silencePoll is how often a broker that has just started looks for a heartbeat of its own cluster.
const silencePoll = 100 * time.Millisecond

// awaitEndOfSilence returns once this broker cannot be part of a fresh copy beside a running original; see
// copyguard.Silence. Until then it writes nothing to the bucket. Any task may call it.
func (k *Bucket) awaitEndOfSilence() error {
	s := k.service
	var first *heartbeat
	for *k.silent.Load() {
		image := k.broker.Store.Catalog()
		current := k.recordedHeartbeat(image, k.Claim(image))
		if first == nil {
			// This broker's metadata may lag, and catching up proves nothing.
			if latest, err := k.broker.Latest(); err == nil {
				current = k.recordedHeartbeat(latest, k.Claim(latest))
				first = &current
			}
		}
		if s.ReadOnly() || silenceEnds(first, current, s.uptime(), k.heartbeatInterval()) {
			k.silent.Store(new(false))
		} else if !s.Tasks.Sleep(silencePoll) {
			return tasks.ErrStopped
		}
	}
	return nil
}

// silenceEnds decides by the heartbeat in the metadata. first is the one after the broker's start, or nil if the
// metadata was not current yet.
func silenceEnds(first *heartbeat, current heartbeat, uptime, interval time.Duration) bool {
	switch {
	case uptime >= copyguard.Silence(interval):
		return true
	case first == nil:
		return false
	case first.Sequence == 0: // there is no heartbeat to continue
		return true
	}
	// Another broker of this cluster has ended its silence, or an operator has taken the bucket over.
	return current != *first
}

func (s *Service) uptime() time.Duration { return s.broker.Host.Clock.Now().Sub(s.started) }
