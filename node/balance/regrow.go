package balance

import "fmt"

// regrow gives partitions the replicas back that they lost with the majority of their shard. It waits while a broker is silent that may
// come back.
func (p *planner) regrow() {
	for i := range p.brokers {
		if b := &p.brokers[i]; !b.up && b.silent < replaceAfter && !p.gaveUp(b) {
			return
		}
	}
	for i := range p.parts {
		q := &p.parts[i]
		if int(q.wants) <= len(q.replicas) || q.moving || !p.up(q.replicas) {
			continue
		}
		reason := fmt.Sprintf("it had %d replicas before most of them were lost", q.wants)
		p.need(q, p.complete(q, q.replicas, int(q.wants)), reason, reason+", but too few brokers have enough free space")
	}
}

// gaveUp says that a broker's directory never comes back.
func (p *planner) gaveUp(b *broker) bool {
	_, gone := p.image.Gone.Get(b.Directory)
	return gone
}
