package balance

import (
	"cmp"
	"slices"

	"millrace/node/catalog"
)

// reservedNeighbours is the part of the limit that is kept for placement, required moves and underfilled brokers.
const reservedNeighbours = 8

// largeCluster reports whether a broker could have more neighbours than the limit.
func (p *fleet) largeCluster() bool { return len(p.brokers) > catalog.MaxNeighbours+1 }

// addNeighbours reads the neighbours of all brokers. Where most are beyond the limit already, as after explicit
// assignments, it raises the limit, or else no broker could pass data to a new one.
func (p *planner) addNeighbours() {
	all := 0
	for i := range p.brokers {
		b := &p.brokers[i]
		b.neighbours = p.image.Neighbours(b.Node)
		all += len(b.neighbours)
	}
	p.maxNeighbours = max(catalog.MaxNeighbours, all/len(p.brokers)+Factor)
}

// link makes the brokers of a planned move neighbours.
func (p *planner) link(nodes []int32) {
	for _, node := range nodes {
		b := p.broker(node)
		for _, other := range nodes {
			if b != nil && other != node && !slices.Contains(b.neighbours, other) {
				b.neighbours = append(b.neighbours, other)
			}
		}
	}
}

// crowds reports whether a shard on these nodes would give one of them a new neighbour beyond a limit.
func (p *planner) crowds(nodes []int32, limit int) bool {
	return p.largeCluster() && slices.ContainsFunc(nodes, func(node int32) bool {
		b, added := p.broker(node), 0
		for _, other := range nodes {
			if b != nil && other != node && !slices.Contains(b.neighbours, other) {
				added++
			}
		}
		return added > 0 && len(b.neighbours)+added > limit
	})
}

// underfilled reports whether a broker has clearly less than its share.
func (b *broker) underfilled() bool { return b.weight < b.fair-b.fair*off/100 }

// allowsSet reports whether an optional move may put a partition on these nodes.
func (p *planner) allowsSet(nodes []int32) bool {
	if p.known(nodes, len(nodes)) {
		return !p.crowds(nodes, p.maxNeighbours)
	}
	return !p.many(len(nodes)) && !p.crowds(nodes, p.maxNeighbours-reservedNeighbours)
}

// allowsFilling is allowsSet for a move that evens out bytes. An underfilled broker in a large cluster may get a new
// member set even if there are many, because few of the known sets differ from those with data by just one broker.
func (p *planner) allowsFilling(nodes []int32, to *broker) bool {
	if p.largeCluster() && to.underfilled() {
		return !p.crowds(nodes, p.maxNeighbours)
	}
	return p.allowsSet(nodes)
}

// fillSets moves all replicas of partitions to copysets whose brokers all have less than their share, as after many have joined.
// Moving one replica at a time would make every old broker a neighbour of several new ones.
func (p *planner) fillSets() {
	if !p.largeCluster() || !p.uneven() {
		return
	}
	var sets [][]*broker
	for _, nodes := range p.copysets {
		sets = append(sets, p.byRack(nodes))
	}
	unfit := func(set []*broker) bool {
		return slices.ContainsFunc(set, func(b *broker) bool { return !b.open || b.weight >= b.fair || b.into >= maxInto })
	}
	sets = slices.DeleteFunc(sets, unfit)
	if len(sets) == 0 {
		return
	}
	for _, q := range p.largest() {
		if len(sets) == 0 || !p.canSend(q) || !p.steady(q) {
			continue
		}
		from := p.byRack(q.replicas)
		if n := slices.IndexFunc(sets, func(to []*broker) bool { return p.moveToSet(q, from, to) }); n >= 0 {
			sets = slices.DeleteFunc(slices.Concat(sets[:n], sets[n+1:], sets[n:n+1]), unfit) // the sets take turns
		}
	}
}

func (p *planner) byRack(nodes []int32) []*broker {
	brokers := make([]*broker, len(nodes))
	for i, node := range nodes {
		brokers[i] = p.broker(node)
	}
	slices.SortStableFunc(brokers, func(a, b *broker) int { return cmp.Compare(a.Rack, b.Rack) })
	return brokers
}

// moveToSet moves each replica from from[i] to to[i], if every one of these copies is worth making by itself.
func (p *planner) moveToSet(q *part, from, to []*broker) bool {
	if len(from) != len(to) {
		return false
	}
	var nodes []int32
	for i, b := range to {
		if b.into+fill(q.bytes) > maxInto || !gains(q.weight(), from[i], b) || slices.Contains(q.replicas, b.Node) ||
			!b.room(q.bytes) || !p.ease(b, q.bytes) || (from[i].preferred && !b.preferred) || (!p.large(q) && !p.keepsSpread(q, from[i], b)) {
			return false
		}
		nodes = append(nodes, b.Node)
	}
	return p.keepsDomains(q, nodes) && !p.crowds(nodes, p.maxNeighbours) && p.move(q, p.led(q, nodes), p.differ(from[0], to[0]))
}
