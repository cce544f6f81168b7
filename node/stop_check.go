package node

import "millrace/internal/api/health"

// StopBlockers returns the downtime that stopping the broker now would cause, and that waiting can prevent. known is false if
// there is no controller quorum, without which the broker's view is unreliable. The call blocks for up to two seconds.
//
//go:noinline
func StopBlockers(b *Broker) (blockers []health.Problem, known bool) {
	parts := partsOf(b)
	brokers, current := parts.features.admin.CheckStops()
	for _, broker := range brokers {
		if broker.Broker != parts.core.Config.NodeID {
			continue
		}
		for _, p := range broker.Blockers {
			if !p.Unavoidable {
				blockers = append(blockers, p)
			}
		}
	}
	return blockers, current
}
