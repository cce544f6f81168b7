package mirror

import (
	"time"

	"millrace/node/host"
)

const (
	// confirmTimeout limits the wait for the fetchers to confirm their partitions.
	confirmTimeout = 4 * time.Second
	// idleAge is the age of its last fetch from which an idle partition has a lag in seconds.
	idleAge = 4 * fetchWait

	unconfirmedText = "the source has not confirmed its records yet"
)

// gatherConfirmed is gather for a decision that also uses what this syncer has read at the source. A partition counts as matched
// only if a fetch has confirmed it that was sent after the syncer's connections were made. An earlier fetch may have reached
// a process that has since been replaced by one with other records.
func (s *syncer) gatherConfirmed() gathered {
	since, deadline := s.client.Dialed(), s.now().Add(confirmTimeout)
	for {
		here := s.gather(s.link.Name)
		if here.unmatchBefore(since) == 0 {
			return here
		}
		if s.now() >= deadline || !s.tasks.Tasks().Sleep(100*time.Millisecond) {
			return here
		}
	}
}

// unmatchBefore clears Matched of the partitions that were last confirmed before an instant, and returns their number.
func (g gathered) unmatchBefore(since host.Instant) (count int) {
	for id, p := range g.partitions { //host:ordered each partition is independent
		at, confirmed := g.confirmed[id]
		if p.Matched && (!confirmed || at < since) {
			p.Matched, p.Reason, p.ReasonCode = false, unconfirmedText, codeUnconfirmed
			count++
		}
	}
	return count
}
