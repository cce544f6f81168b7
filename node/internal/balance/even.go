package balance

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"millrace/node/catalog"
)

// off is by how much a broker may have more or less than its part, in percent.
const off = 20

// steady says that a partition may be moved without need: it is whole and has not moved lately.
func (p *planner) steady(q *part) bool { return !q.resting && p.movable(q) }

// movable is steady for moves that do not depend on measurements. Those cannot oscillate, so they only wait after a client's move.
func (p *planner) movable(q *part) bool {
	if q.moving || q.pinned || !p.up(q.replicas) {
		return false
	}
	for _, node := range q.replicas {
		if p.broker(node).draining {
			return false
		}
	}
	return catalog.Current(p.image, q.shard)
}

// largest lists the partitions by size, the largest first.
func (p *planner) largest() []*part { return p.by(func(q *part) int64 { return q.bytes }) }

func (p *planner) by(of func(*part) int64) []*part {
	list := make([]*part, len(p.parts))
	for i := range p.parts {
		list[i] = &p.parts[i]
	}
	slices.SortFunc(list, func(a, b *part) int { return cmp.Or(cmp.Compare(of(b), of(a)), cmp.Compare(a.position, b.position)) })
	return list
}

// band is what a broker may have when fair is its part, and little is too little to be worth a move.
func band(fair, little int64) (least, most int64) {
	return fair - fair*off/100 - little, fair + fair*off/100 + little
}

// leads is the band for the number of partitions that a broker leads.
func (p *fleet) leads() (fair, least, most int64) {
	var all, n int64
	for i := range p.brokers {
		if b := &p.brokers[i]; b.counts && b.preferred {
			all, n = all+int64(b.leads), n+1
		}
	}
	fair = all / max(n, 1)
	least, most = band(fair, 2)
	return fair, least, most
}

// spreadLeaders has other replicas lead where a broker leads too many partitions, or too few. No data moves.
func (p *planner) spreadLeaders() {
	_, least, most := p.leads()
	if !slices.ContainsFunc(p.brokers, func(b broker) bool {
		return b.counts && b.preferred && (int64(b.leads) < least || int64(b.leads) > most)
	}) {
		return
	}
	for i := range p.parts {
		q := &p.parts[i]
		if len(q.replicas) < 2 || !p.steady(q) {
			continue
		}
		from := p.broker(q.replicas[0])
		var to *broker
		for _, node := range q.replicas[1:] {
			if b := p.broker(node); compareLeaders(q, b, from) <= 0 && (to == nil || b.leads < to.leads) {
				to = b
			}
		}
		if to == nil || to.leads+2 > from.leads || (int64(from.leads) <= most && int64(to.leads) >= least) {
			continue
		}
		p.move(q, leadBy(q.replicas, to.Node), fmt.Sprintf("broker %d led %d partitions, broker %d only %d", from.Node, from.had.leads, to.Node, to.had.leads))
	}
}

// leadBy puts a node first.
func leadBy(replicas []int32, node int32) []int32 {
	return append([]int32{node}, without(replicas, node)...)
}

// spreadBytes moves replicas from brokers with more than their part to those with less, as long as two of them differ too much.
func (p *planner) spreadBytes() {
	if !p.uneven() {
		return
	}
	receivers, choices := p.receivers(), map[shardMember]candidate{}
	for _, q := range p.largest() {
		if !p.canSend(q) || !slices.ContainsFunc(q.replicas, func(node int32) bool { return receivers[node] >= fill(q.bytes) }) || !p.steady(q) {
			continue
		}
		for _, node := range q.replicas {
			from, to := p.broker(node), p.nextCached(q, node, choices)
			if to.broker == nil || !gains(q.weight(), from, to.broker) || p.worse(q, &to) || p.leavesRacks(q, from, to.broker) ||
				(!p.large(q) && !p.keepsSpread(q, from, to.broker)) {
				continue
			}
			if p.move(q, p.led(q, append(without(q.replicas, node), to.Node)), p.differ(from, to.broker)) {
				receivers = p.receivers()
				clear(choices)
				break
			}
		}
	}
}

// nextCached is next for the optional move of one replica. Until another move is planned, the partitions of a shard get
// the same broker, unless they are too large for it.
func (p *planner) nextCached(q *part, node int32, choices map[shardMember]candidate) candidate {
	key := shardMember{q.shard, node}
	c, ok := choices[key]
	if !ok {
		c = p.next(without(q.replicas, node), q.replicas, 0, len(q.replicas), true)
		choices[key] = c
	}
	if c.broker == nil || (c.room(q.bytes) && p.ease(c.broker, q.bytes)) {
		return c
	}
	return p.next(without(q.replicas, node), q.replicas, q.bytes, len(q.replicas), true)
}

// receivers returns for each node the largest fill that a broker with much less data can still receive.
func (p *fleet) receivers() map[int32]int {
	fills := make(map[int32]int, len(p.brokers))
	for i := range p.brokers {
		from, largest := &p.brokers[i], 0
		for j := range p.brokers {
			if to := &p.brokers[j]; to.open && maxInto-to.into > largest && tooMuch(from, to) {
				largest = maxInto - to.into
			}
		}
		fills[from.Node] = largest
	}
	return fills
}

// uneven says that two brokers differ too much.
func (p *fleet) uneven() bool {
	for i := range p.brokers {
		for j := range p.brokers {
			if from, to := &p.brokers[i], &p.brokers[j]; from.counts && to.open && tooMuch(from, to) {
				return true
			}
		}
	}
	return false
}

// excess is what a broker has more than its part of what it has together with another one. Where racks keep data from some brokers,
// none comes near to its part of everything.
func excess(from, to *broker) float64 {
	return float64(from.weight) - joint(from, to)*float64(from.fair)
}

// joint is what two brokers have together, as a multiple of their parts.
func joint(a, b *broker) float64 {
	return float64(a.weight+b.weight) / float64(max(a.fair+b.fair, 1))
}

// tooMuch says that one broker is so far above the other as if one had too much by off and the other too little.
func tooMuch(from, to *broker) bool {
	above := float64(from.weight)/float64(max(from.fair, 1)) - float64(to.weight)/float64(max(to.fair, 1))
	return above > joint(from, to)*2*off/100 && excess(from, to) > overhead
}

// gains says that a move brings two brokers that differ too much nearer to their parts by more than it copies.
func gains(weight int64, from, to *broker) bool {
	was := excess(from, to)
	return tooMuch(from, to) && 2*was-2*math.Abs(was-float64(weight)) > float64(weight)
}

// differ words why data goes from one broker to another.
func (p *planner) differ(from, to *broker) string {
	if from.held >= to.held+enough {
		return fmt.Sprintf("broker %d held %d %% of its disk, broker %d only %d %%", from.Node, from.held, to.Node, to.held)
	}
	return fmt.Sprintf("broker %d held %d partitions with %s, broker %d only %d with %s",
		from.Node, from.had.partitions, size(from.had.bytes), to.Node, to.had.partitions, size(to.had.bytes))
}

// size words a number of bytes.
func size(bytes int64) string {
	for _, unit := range []string{"bytes", "KiB", "MiB", "GiB"} {
		if bytes < 10_000 {
			return fmt.Sprintf("%d %s", bytes, unit)
		}
		bytes >>= 10
	}
	return fmt.Sprintf("%d TiB", bytes)
}
