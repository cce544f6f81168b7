package tables

import (
	"fmt"

	"millrace/internal/api/adminapi"
	"millrace/internal/api/health"
	"millrace/node/catalog"
)

// ownProblems reports what the committers last published. They run only on the active controller.
func (s *Service) ownProblems(image *catalog.Image) (all []health.Problem) {
	for _, c := range s.committers.Peek().All {
		p, subject, table := c.published.Peek(), health.Subject{Topic: c.name}, "the table of "+c.name
		switch {
		case p.status.State == adminapi.TablePaused:
			all = append(all, health.TablePaused.Because(subject, table+" is paused", p.status.Reason))
		case p.status.State == adminapi.TableRetrying:
			all = append(all, health.TableFailing.Because(subject, table+" cannot be written", p.status.Reason))
		case p.maintenance != nil:
			all = append(all, health.TableFailing.Because(subject, "the maintenance of "+table+" has failed", p.maintenance.Error()))
		}
		all = append(all, warningsOf(image, c.name).problems(c.name)...)
		if p.position == nil {
			continue
		}
		if n := c.lag.Peek().atRisk; n > 0 {
			message := fmt.Sprintf("retention or compaction is about to remove records that %s lacks, "+
				"in %d of its partitions", table, n)
			all = append(all, health.TableNearRetention.Problem(subject, message))
		}
		if n := p.position.IncompleteRows; n > 0 {
			all = append(all, health.TableIncompleteRows.Problem(subject, fmt.Sprintf("%s has rows that lack large values: %d", table, n)))
		}
		if n := unacceptedOffsets(image, c.name, p.identity, *p.position); n > 0 {
			all = append(all, health.TableGap.Problem(subject, fmt.Sprintf("%s has gaps; deleted offsets that it lacks: %d", table, n)))
		}
	}
	return all
}
