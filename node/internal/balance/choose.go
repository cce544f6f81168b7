package balance

import (
	"cmp"
	"slices"

	"millrace/node/catalog"
)

// fill is what of a fill the copy of a partition takes, in hundredths.
func fill(bytes int64) int { return int(min(max(bytes/(wholeFill/parts), 1), parts)) }

// count notes a move: in the windows of the brokers, and on their disks.
func (p *planner) count(q *part, from uint64, was, replicas []int32) {
	for _, node := range p.filled(from, replicas) {
		b := p.broker(node)
		b.into += fill(q.bytes)
		b.used += q.bytes
	}
	for _, node := range was {
		if b := p.broker(node); b != nil && !slices.Contains(replicas, node) {
			b.leaving += q.bytes
		}
	}
	if b := p.source(was); b != nil {
		b.from += fill(q.bytes)
	}
}

// filled lists those of the replicas that a shard has no member for: they copy data.
func (p *planner) filled(from uint64, replicas []int32) []int32 {
	s, ok := p.image.Shard(from)
	var list []int32
	for _, node := range replicas {
		b := p.broker(node)
		if b == nil {
			continue
		}
		if ok {
			if _, has := s.Member(node, b.Directory); has {
				continue
			}
		}
		list = append(list, node)
	}
	return list
}

// source is the broker that most of the data comes from: the first that is there.
func (p *fleet) source(was []int32) *broker {
	for _, node := range was {
		if b := p.broker(node); b != nil && b.up {
			return b
		}
	}
	return nil
}

// fit reports whether the concurrency limits allow a reassignment.
func (p *planner) fit(q *part, replicas []int32) bool {
	cost := fill(q.bytes)
	for _, node := range p.filled(q.shard, replicas) {
		if p.broker(node).into+cost > maxInto {
			return false
		}
	}
	return p.canSend(q)
}

// canSend reports whether the concurrency limit of a partition's source allows a reassignment.
func (p *planner) canSend(q *part) bool {
	b := p.source(q.replicas)
	return b != nil && b.from+fill(q.bytes) <= maxFrom
}

// move plans a reassignment if the concurrency limits allow it.
func (p *planner) move(q *part, replicas []int32, reason string) bool {
	if !p.fit(q, replicas) {
		return false
	}
	p.count(q, q.shard, q.replicas, replicas)
	for sign, nodes := range [][]int32{q.replicas, replicas} {
		for n, node := range nodes {
			if b := p.broker(node); b != nil {
				b.add(q, n == 0, 2*sign-1)
			}
		}
	}
	counts := q.spread.counts()
	counts.add(q.replicas, -1)
	counts.add(replicas, 1)
	p.link(replicas)
	q.replicas, q.moving = replicas, true
	p.addSet(slices.Sorted(slices.Values(replicas)))
	p.out.Moves = append(p.out.Moves, Move{catalog.Reassignment{ID: q.id, Replicas: replicas}, reason})
	return true
}

// add gives a broker a replica, or takes one, by the sign.
func (b *broker) add(q *part, leads bool, sign int) {
	b.weight += int64(sign) * q.weight()
	if leads {
		b.leads += sign
		b.traffic += int64(sign) * q.traffic
	}
}

// need is a move that must be made: it is counted when it has to wait, and told when it cannot be.
func (p *planner) need(q *part, replicas []int32, reason, stuck string) {
	switch {
	case replicas == nil:
		p.cannot(stuck)
	case !p.move(q, replicas, reason):
		p.out.Later++
	}
}

// domains counts the machines and racks of some nodes. One without a name is a domain of its own.
func (p *fleet) domains(nodes []int32) (machines, racks int) {
	for i, node := range nodes {
		b := p.broker(node)
		if b == nil {
			continue
		}
		machine, rack := 1, 1
		for _, before := range nodes[:i] {
			if other := p.broker(before); other != nil {
				if b.Machine != "" && other.Machine == b.Machine {
					machine = 0
				}
				if b.Rack != "" && other.Rack == b.Rack {
					rack = 0
				}
			}
		}
		machines, racks = machines+machine, racks+rack
	}
	return machines, racks
}

// candidate is a broker for one more replica.
type candidate struct {
	*broker
	machines, racks int
	// crowding is 1 if the choice exceeds the limit of neighbours.
	crowding int
	// load is what the broker has, in thousandths of its part.
	load int64
}

// better compares candidates: failure domains come first.
func (c *candidate) better(d *candidate) bool {
	return d.broker == nil || cmp.Or(cmp.Compare(d.machines, c.machines), cmp.Compare(d.racks, c.racks), c.crowding-d.crowding, cmp.Compare(c.load, d.load)) < 0
}

// strange is what a member set that nobody has weighs, in thousandths of a broker's part.
const strange = 200

// maxSets is how many member sets of a size there may be for each broker, before data stays where it is rather than make another.
const maxSets = 3

// next selects a broker for one more replica of a partition, in addition to stay, towards a total of size.
// With strict, which is for optional reassignments, the broker must have ample free space and form an allowed
// member set with them. The result has no broker if none qualifies.
func (p *planner) next(stay, not []int32, bytes int64, size int, strict bool) (best candidate) {
	nodes := append(slices.Clone(stay), 0)
	for i := range p.brokers {
		b := &p.brokers[i]
		if !b.open || !b.room(bytes) || (strict && !p.ease(b, bytes)) || slices.Contains(stay, b.Node) || slices.Contains(not, b.Node) {
			continue
		}
		nodes[len(stay)] = b.Node
		c := candidate{broker: b, machines: len(nodes), racks: len(nodes), load: 1000 * (b.weight >> 10) / max(b.fair>>10, 1)}
		if !c.better(&best) || (strict && !p.allowsFilling(nodes, b)) { // the checks below can only make c worse
			continue
		}
		if !p.known(nodes, size) {
			c.load += strange
		}
		if p.crowds(nodes, p.maxNeighbours) {
			c.crowding = 1
		}
		c.machines, c.racks = p.domains(nodes)
		if c.better(&best) {
			best = c
		}
	}
	return best
}

// complete adds brokers to those that stay until there are size; nil when there are not enough.
func (p *planner) complete(q *part, stay []int32, size int) []int32 {
	nodes := slices.Clone(stay)
	for len(nodes) < size {
		next := p.next(nodes, nil, q.bytes, size, false)
		if next.broker == nil {
			return nil
		}
		nodes = append(nodes, next.Node)
	}
	return p.led(q, nodes)
}

// led puts the broker first that is to lead: one in a preferred rack, with the fewest leaders of the topic, and then of all
// topics. The present leader stays unless another is better by the first two, or by more than one partition in the last.
func (p *planner) led(q *part, nodes []int32) []int32 {
	var best *broker
	for _, node := range nodes {
		b := p.broker(node)
		if b != nil && b.counts && (best == nil || cmp.Or(compareLeaders(q, b, best), cmp.Compare(b.leads+own(q, node), best.leads+own(q, best.Node))) < 0) {
			best = b
		}
	}
	if best == nil {
		return nodes
	}
	if was := p.broker(q.replicas[0]); slices.Contains(nodes, q.replicas[0]) && was.counts && compareLeaders(q, was, best) == 0 && was.leads <= best.leads+1 {
		best = was
	}
	return leadBy(nodes, best.Node)
}

// compareLeaders is negative when a is the better leader for a partition, by rack and then by the leaders of its topic.
func compareLeaders(q *part, a, b *broker) int {
	switch {
	case a.preferred && !b.preferred:
		return -1
	case b.preferred && !a.preferred:
		return 1
	}
	return cmp.Compare(q.spread.counts().leads[a.index]+own(q, a.Node), q.spread.counts().leads[b.index]+own(q, b.Node))
}

// own is what a partition counts among those that a node leads.
func own(q *part, node int32) int {
	if q.replicas[0] == node {
		return -1
	}
	return 0
}

// without is a list of nodes without one.
func without(nodes []int32, node int32) []int32 {
	return slices.DeleteFunc(slices.Clone(nodes), func(n int32) bool { return n == node })
}

// up says that all of some nodes are there: a move that has to wait for one would not end.
func (p *fleet) up(nodes []int32) bool {
	return !slices.ContainsFunc(nodes, func(n int32) bool {
		b := p.broker(n)
		return b == nil || !b.up
	})
}
