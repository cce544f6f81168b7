package transactions

import (
	"time"

	"millrace/internal/health"
	"millrace/node/catalog"
)

// ownProblems reports the oldest transaction that this broker coordinates, if it has been open for long.
func (s *Service) ownProblems(*catalog.Image) []health.Problem {
	clock := s.broker.Host.Clock
	seen := s.observe(clock.Now().Add(observePatience))
	if seen.Oldest < 0 {
		return nil
	}
	started := time.UnixMilli(seen.Oldest)
	age := clock.Wall().Sub(started)
	if age < health.LongTransactionAge {
		return nil
	}
	return []health.Problem{health.OfLongTransaction(seen.OldestID, started, age)}
}
