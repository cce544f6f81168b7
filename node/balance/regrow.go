package balance

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
	"millrace/node/level"
)

// regrow restores the replicas that partitions have lost in a rescue, on their former brokers if possible. A partition
// waits only for its own former brokers, while those may return.
func (p *planner) regrow() {
	var rescues *catalog.Rescues
	for i := range p.parts {
		q := &p.parts[i]
		if int(q.wants) <= len(q.replicas) || q.moving || !p.canRegrow(q.replicas) {
			continue
		}
		rescues = rescues.At(p.image)
		former := rescues.Former(q.id, q.wants)
		replicas := slices.Clone(q.replicas)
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
			// Below level 10, a partition that regains some replicas forgets that it lacks others.
			if len(replicas) == len(q.replicas) || p.image.Level() < level.Ten {
				p.cannot(reason + ", and waits for their brokers")
				continue
			}
		default:
			replicas = p.complete(q, replicas, int(q.wants))
		}
		p.need(q, replicas, reason, reason+", but too few brokers have enough free space")
	}
}

// canRegrow reports whether a reassignment that adds running brokers to these replicas can finish. From level 10 on,
// it does not wait for a minority that is down.
func (p *planner) canRegrow(replicas []int32) bool {
	if p.image.Level() < level.Ten {
		return p.up(replicas)
	}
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
