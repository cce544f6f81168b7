package balance

import (
	"cmp"
	"fmt"
	"slices"
)

// evenness measures how the replicas of a topic are spread.
type evenness struct {
	*spread
	total float64
	// tolerance is the largest gap that is left alone. It is above 1, so closing a larger one reduces the sum of the squared
	// surpluses, and no such move is ever undone by another.
	tolerance float64
}

func (p *fleet) evenness(t *spread) evenness {
	replicas, brokers := 0, 0
	for i := range p.brokers {
		if p.brokers[i].counts {
			replicas, brokers = replicas+t.counts().replicas[i], brokers+1
		}
	}
	least := 1.5
	if p.largeCluster() && len(t.parts) > 0 {
		// A broker is in as many copysets as there are replicas, so placement leaves gaps of that size. Closing them would
		// copy a part of every new topic, and use up the neighbours of all brokers.
		least = float64(len(t.parts[0].topic.Partitions[0].Replicas)) + 0.5
	}
	return evenness{t, float64(replicas), max(least, float64(replicas)/float64(max(brokers, 1))*off/100)}
}

// gap is by how many replicas a is further above its share than b.
func (e evenness) gap(a, b *broker) float64 {
	return float64(e.counts().replicas[a.index]-e.counts().replicas[b.index]) - e.total*(a.share-b.share)
}

// widestGap is the largest gap between any two brokers.
func (p *fleet) widestGap(e evenness) float64 {
	var lowest, highest float64
	for i := range p.brokers {
		gap := e.gap(&p.brokers[i], &p.brokers[0])
		lowest, highest = min(lowest, gap), max(highest, gap)
	}
	return highest - lowest
}

// keepsSpread reports whether moving a replica gives spreadTopicReplicas no reason to undo it.
func (p *planner) keepsSpread(q *part, from, to *broker) bool {
	e := p.evenness(q.spread)
	if e.gap(from, to) >= 1 {
		return true
	}
	for i := range p.brokers {
		if b := &p.brokers[i]; b != from && b != to && b.counts && (e.gap(to, b)+1 > e.tolerance || e.gap(b, from)+1 > e.tolerance) {
			return false
		}
	}
	return e.gap(to, from)+2 <= e.tolerance
}

// large reports whether a partition is a twentieth of what a broker holds on average. Where even bytes and an even topic
// conflict, the bytes decide about large partitions, and the topic about all others.
func (p *planner) large(q *part) bool { return q.bytes > overhead && q.weight()*20 >= p.average }

// spreadTopicReplicas gives each broker its disk's share of the replicas of every topic. Totals do not show a topic that is
// concentrated on a few brokers: the empty partitions of another topic make up for it.
func (p *planner) spreadTopicReplicas() {
	for i := range p.topics {
		t := &p.topics[i]
		if t.assigned() {
			continue
		}
		e := p.evenness(t)
		if p.widestGap(e) < e.tolerance {
			continue
		}
		for n := range t.parts {
			q := &t.parts[n]
			if from, to := p.replicaMove(q, e); from != nil {
				p.move(q, p.led(q, append(without(q.replicas, from.Node), to.Node)),
					fmt.Sprintf("the replicas of topic %s were uneven: too many on broker %d, too few on broker %d", q.topic.Name, from.Node, to.Node))
			}
		}
	}
}

// replicaMove finds the move of one replica that closes the largest gap above the tolerance; nil when there is none.
func (p *planner) replicaMove(q *part, e evenness) (from, to *broker) {
	if !p.canSend(q) {
		return nil, nil
	}
	tolerance := e.tolerance
	for _, node := range q.replicas {
		source := p.broker(node)
		if source == nil {
			return nil, nil
		}
		for _, target := range p.substitutes(q, node) {
			if gap := e.gap(source, target); gap > tolerance && p.movable(q) && p.accepts(q, source, target) && p.keepsBytes(q, source, target) {
				from, to, tolerance = source, target, gap
			}
		}
	}
	return from, to
}

// accepts reports whether a replica may go from one broker to another without need: the disk does not get nearly full, and the
// partition keeps its failure domains and gets an allowed member set.
func (p *planner) accepts(q *part, from, to *broker) bool {
	if !to.open || !to.room(q.bytes) || !p.ease(to, q.bytes) || p.leavesRacks(q, from, to) {
		return false
	}
	nodes := append(without(q.replicas, from.Node), to.Node)
	return p.keepsDomains(q, nodes) && p.allowsSet(nodes)
}

// keepsDomains reports whether some nodes span as many machines and racks as the partition does.
func (p *planner) keepsDomains(q *part, nodes []int32) bool {
	var c candidate
	c.machines, c.racks = p.domains(nodes)
	return !p.worse(q, &c)
}

// keepsBytes reports whether a move gives neither spreadBytes nor relieve a reason to undo it.
func (p *planner) keepsBytes(q *part, from, to *broker) bool {
	source, target := *from, *to
	source.weight, target.weight = source.weight-q.weight(), target.weight+q.weight()
	if target.used += q.bytes; !target.relieved() && percent(target.used, target.total) >= percent(source.used-source.leaving-q.bytes, source.total)+enough {
		return false
	}
	if !p.large(q) || excess(&source, &target) >= 0 {
		return true
	}
	for i := range p.brokers {
		if b := &p.brokers[i]; b != from && b != to && b.counts && (tooMuch(&target, b) || tooMuch(b, &source)) {
			return false
		}
	}
	return !tooMuch(&target, &source)
}

// leavesRacks reports whether a move takes away a partition's last replica in the preferred racks.
func (p *planner) leavesRacks(q *part, from, to *broker) bool {
	return from.preferred && !to.preferred && !slices.ContainsFunc(q.replicas, func(n int32) bool { return n != from.Node && p.broker(n).preferred })
}

// preferRacks gives leadership to replicas in the preferred racks. No data moves.
func (p *planner) preferRacks() {
	for i := range p.parts {
		q := &p.parts[i]
		if b := p.broker(q.replicas[0]); b == nil || b.preferred || !p.movable(q) {
			continue
		}
		if replicas := p.led(q, q.replicas); p.broker(replicas[0]).preferred {
			p.need(q, replicas, "the leader was not in a preferred rack", "")
		} else {
			p.cannot("no replica is in a preferred leader rack")
		}
	}
}

// spreadTopicLeaders evens out the leaders of every topic, until no broker leads two partitions more than one that could take
// over. No data moves.
func (p *planner) spreadTopicLeaders() {
	for i := range p.topics {
		for !p.topics[i].assigned() && p.evenLeaders(&p.topics[i]) {
		}
	}
}

// evenLeaders takes one leadership of a topic from the broker with the most that can give one away, and reports whether it did.
func (p *planner) evenLeaders(t *spread) bool {
	fewest := len(t.parts)
	for i := range p.brokers {
		if p.brokers[i].counts && t.counts().replicas[i] > 0 {
			fewest = min(fewest, t.counts().leads[i])
		}
	}
	var sources []*broker
	for i := range p.brokers {
		if p.brokers[i].counts && t.counts().leads[i] >= fewest+2 {
			sources = append(sources, &p.brokers[i])
		}
	}
	slices.SortStableFunc(sources, func(a, b *broker) int { return cmp.Compare(t.counts().leads[b.index], t.counts().leads[a.index]) })
	for _, from := range sources {
		chain := p.leaderChain(t, from)
		for _, h := range chain {
			reason := fmt.Sprintf("the leaders of topic %s were uneven: too many on broker %d", h.part.topic.Name, from.Node)
			if !p.move(h.part, leadBy(h.part.replicas, h.to.Node), reason) {
				return false
			}
		}
		if chain != nil {
			return true
		}
	}
	return false
}

// handover is a change of a partition's leader.
type handover struct {
	part *part
	to   *broker
}

// leaderChain finds the fewest handovers that pass one leadership from a broker to one that leads at least two partitions fewer.
// The two need not share a partition. The chain begins at the receiving end, so that a prefix of it does no harm.
func (p *planner) leaderChain(t *spread, from *broker) (chain []handover) {
	via := make([]*part, len(p.brokers)) // the partition that each reached broker would take
	for queue := []*broker{from}; len(queue) > 0; queue = queue[1:] {
		var end *broker
		for _, h := range p.handovers(t, queue[0]) {
			if h.part == nil || h.to == from || via[h.to.index] != nil || t.counts().leads[h.to.index] > t.counts().leads[from.index] {
				continue
			}
			via[h.to.index], queue = h.part, append(queue, h.to)
			if t.counts().leads[h.to.index]+2 <= t.counts().leads[from.index] &&
				(end == nil || cmp.Or(cmp.Compare(t.counts().leads[h.to.index], t.counts().leads[end.index]), cmp.Compare(h.to.leads, end.leads)) < 0) {
				end = h.to
			}
		}
		if end != nil {
			for ; end != from; end = p.broker(via[end.index].replicas[0]) {
				chain = append(chain, handover{via[end.index], end})
			}
			return chain
		}
	}
	return nil
}

// handovers lists, by broker.index, the quietest partition of a topic that each broker could take over from a leader.
func (p *planner) handovers(t *spread, leader *broker) []handover {
	list := make([]handover, len(p.brokers))
	for i := range t.parts {
		q := &t.parts[i]
		if q.replicas[0] != leader.Node {
			continue
		}
		for _, node := range q.replicas[1:] {
			b := p.broker(node)
			if b != nil && b.preferred == leader.preferred && (list[b.index].part == nil || q.traffic < list[b.index].part.traffic) && p.movable(q) {
				list[b.index] = handover{q, b}
			}
		}
	}
	return list
}

// assigned reports that a client has chosen how the topic is spread.
func (t *spread) assigned() bool { return len(t.parts) > 0 && t.parts[0].topic.Assigned }
