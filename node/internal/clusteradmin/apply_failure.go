package clusteradmin

import (
	"fmt"

	"millrace/internal/api/health"
)

// ReportApplyFailure makes the cluster's health warn that this broker has not applied its files. "" ends the warning.
func (s *Service) ReportApplyFailure(reason string) { s.applyFailure.Store(&reason) }

func (s *Service) applyProblems() []Problem {
	reason, id := *s.applyFailure.Peek(), s.broker.Config.NodeID
	if reason == "" {
		return nil
	}
	message := fmt.Sprintf("broker %d has not applied the files of --apply completely", id)
	return []Problem{health.ApplyFailed.Because(health.OnBroker(id), message, reason)}
}
