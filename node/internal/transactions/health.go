package transactions

import (
	"time"

	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// ownProblems reports the tears that this broker's coordinators have found, and their oldest transaction if it has been open
// for long.
func (s *Service) ownProblems(*catalog.Image) (all []health.Problem) {
	clock := s.broker.Host.Clock
	seen := s.observe(clock.Now().Add(observePatience))
	for _, t := range seen.Tears {
		p := health.TransactionsTorn.Problem(health.Subject{Topic: t.Topic}, describeTear(t))
		p.Since = time.UnixMilli(t.FoundMillis)
		all = append(all, p)
	}
	started := time.UnixMilli(seen.Oldest)
	if age := clock.Wall().Sub(started); seen.Oldest >= 0 && age >= health.LongTransactionAge {
		all = append(all, health.OfLongTransaction(seen.OldestID, started, age))
	}
	return append(all, s.broker.CoordinatorProblems(s.budget, core.TransactionsTopic, "transactional ids")...)
}
