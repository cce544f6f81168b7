package balance

import (
	"fmt"
	"slices"
)

// busy is the traffic of a broker, in bytes a second, below which it does not matter how it is spread.
const busy = 1 << 20

// spreadTraffic has others lead what makes a broker serve more than its part: another replica, or else a broker that gets the data,
// if that is less than what it takes off in the hour for which the partition stays there at least.
func (p *planner) spreadTraffic() {
	var all, n int64
	for i := range p.brokers {
		if b := &p.brokers[i]; b.counts && b.preferred {
			all, n = all+b.traffic, n+1
		}
	}
	_, most := band(all/max(n, 1), busy)
	if !slices.ContainsFunc(p.brokers, func(b broker) bool { return b.counts && b.traffic > most }) {
		return
	}
	for _, q := range p.by(func(q *part) int64 { return q.traffic }) {
		if q.traffic < busy/100 {
			break
		}
		from := p.broker(q.replicas[0])
		if from == nil || from.traffic <= most || !p.steady(q) {
			continue
		}
		var to *broker
		for _, node := range q.replicas[1:] {
			if b := p.broker(node); (b.preferred || !from.preferred) && (to == nil || b.traffic < to.traffic) {
				to = b
			}
		}
		if to != nil && p.shift(q, from, to) {
			continue
		}
		if to = p.quietest(q, from); to != nil && q.bytes <= q.traffic*int64(rest.Seconds()) {
			p.shift(q, from, to)
		}
	}
}

// quietest is the broker with the least traffic that could take a partition's replica from its leader; nil when there is none.
func (p *planner) quietest(q *part, from *broker) (to *broker) {
	for i := range p.brokers {
		b := &p.brokers[i]
		if (b.preferred || !from.preferred) && (to == nil || b.traffic < to.traffic) && !slices.Contains(q.replicas, b.Node) && p.accepts(q, from, b) {
			to = b
		}
	}
	return to
}

// shift gives the leadership of a busy partition to another broker. Where that alone would spread the topic or all leaders
// unevenly, a quieter partition of the topic goes the other way.
func (p *planner) shift(q *part, from, to *broker) bool {
	if from.preferred && !to.preferred {
		return false
	}
	copies := !slices.Contains(q.replicas, to.Node)
	reason := fmt.Sprintf("broker %d served %s a second, broker %d only %s", from.Node, size(from.had.traffic), to.Node, size(to.had.traffic))
	_, least, most := p.leads()
	if to.traffic+q.traffic < from.traffic && int64(from.leads) > least && int64(to.leads) < most && compareLeaders(q, to, from) <= 0 &&
		(!copies || (keeps(q.weight(), from, to) && p.evenness(q.spread).gap(from, to) >= 1)) {
		return p.move(q, handedTo(q, to), reason)
	}
	back := p.counterpart(q, from, to, copies)
	if back == nil || to.traffic+q.traffic-back.traffic >= from.traffic || !p.fit(q, handedTo(q, to)) || !p.fit(back, handedTo(back, from)) {
		return false
	}
	return p.move(q, handedTo(q, to), reason) && p.move(back, handedTo(back, from), reason)
}

// counterpart is the quietest partition of q's topic that can go from q's new leader to its old one; nil when none is clearly
// quieter than q. It is copied exactly when q is, so that each broker keeps its number of replicas.
func (p *planner) counterpart(q *part, from, to *broker, copies bool) (best *part) {
	if from.preferred != to.preferred {
		return nil
	}
	for i := range q.spread.parts {
		r := &q.spread.parts[i]
		if r.replicas[0] != to.Node || r.traffic > q.traffic/2 || (best != nil && r.traffic >= best.traffic) ||
			slices.Contains(r.replicas, from.Node) == copies || !p.steady(r) {
			continue
		}
		if !copies || (p.accepts(r, to, from) && r.bytes <= q.traffic*int64(rest.Seconds()) &&
			keeps(q.weight()-r.weight(), from, to) && keeps(r.weight()-q.weight(), to, from)) {
			best = r
		}
	}
	return best
}

// handedTo is the replicas of a partition with another leader. One that has no replica takes the place of the old leader.
func handedTo(q *part, to *broker) []int32 {
	if slices.Contains(q.replicas, to.Node) {
		return leadBy(q.replicas, to.Node)
	}
	return leadBy(q.replicas[1:], to.Node)
}

// keeps says that a move leaves both brokers near to their parts of the bytes.
func keeps(weight int64, from, to *broker) bool {
	return weight <= 0 || (from.weight-weight >= from.fair-from.fair*off/200 && to.weight+weight <= to.fair+to.fair*off/200)
}
