package balance

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
)

// regrow restores the replicas that partitions have lost in a rescue, on their former brokers if possible. A partition
// waits only for its own former brokers, while those may return.
func (p *planner) regrow() {
	var rescues *catalog.Rescues
	for i := range p.parts {
		q := &p.parts[i]
		if q.wants == 0 {
			continue
		}
		current, free := p.regrowFrom(q)
		if int(q.wants) <= len(current) || !free || !p.canRegrow(current) {
			continue
		}
		rescues = rescues.At(p.image)
		former := rescues.Former(q.id, q.wants)
		replicas := slices.Clone(current)
		for _, node := range former {
			if len(replicas) < int(q.wants) && !slices.Contains(replicas, node) && p.takesBack(node) {
				replicas = append(replicas, node)
			}
		}
		reason := fmt.Sprintf("it had %d replicas before most of them were lost", q.wants)
		switch {
		case slices.Equal(slices.Sorted(slices.Values(replicas)), slices.Sorted(slices.Values(former))):
			replicas = former
		case slices.ContainsFunc(former, p.mayReturn):
			if len(replicas) == len(current) {
				p.cannot(reason + ", and waits for their brokers")
				continue
			}
		default:
			replicas = p.complete(q, replicas, int(q.wants))
		}
		isNew := func(node int32) bool { return !slices.Contains(q.replicas, node) }
		if q.moving && !slices.ContainsFunc(replicas, isNew) {
			continue // the reassignment in progress already copies to these brokers
		}
		p.need(q, replicas, reason, reason+", but too few brokers have enough free space")
	}
}

// regrowFrom returns the replicas to which regrow may add others, or false if it must wait for a reassignment. It does
// not wait for one of the balancer's own whose new broker has failed, because that broker may never return.
func (p *planner) regrowFrom(q *part) ([]int32, bool) {
	if !q.moving {
		return q.replicas, true
	}
	m, running := p.image.Moves.Get(q.id)
	if !running || q.redirected || m.Origin != catalog.OriginAutomatic {
		return nil, false
	}
	failed := func(node int32) bool { return p.broker(node).Fenced && !slices.Contains(m.Was, node) }
	return q.topic.Partitions[q.id.Index].Replicas, slices.ContainsFunc(m.Replicas, failed) && p.able(q.shard)
}

// canRegrow reports whether a reassignment that adds running brokers to these replicas can finish. It does
// not wait for a minority that is down.
func (p *planner) canRegrow(replicas []int32) bool {
	remaining := slices.DeleteFunc(slices.Clone(replicas), p.mayReturn)
	return 2*len(remaining) > len(replicas) && p.up(remaining)
}

// mayReturn reports whether a broker is down, but neither declared lost nor due for replacement.
func (p *planner) mayReturn(node int32) bool {
	b := p.broker(node)
	return b != nil && !b.up && b.silent < replaceAfter && !p.gaveUp(b)
}

// takesBack reports whether a broker can have a replica again that it has lost.
func (p *planner) takesBack(node int32) bool {
	b := p.broker(node)
	return b != nil && b.up && !b.draining && HasRoom(b.total, b.total-b.used)
}

// gaveUp says that a broker's directory never comes back.
func (p *planner) gaveUp(b *broker) bool {
	_, gone := p.image.Gone.Get(b.Directory)
	return gone
}
