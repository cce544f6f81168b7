package balance

import (
	"encoding/binary"
	"fmt"
	"slices"

	"millrace/node/catalog"
)

// able says that a shard can give its partitions away: enough of its members are there with their directories.
func (p *planner) able(shard uint64) bool {
	s, ok := p.image.Shard(shard)
	if !ok || s.Fence != nil {
		return false
	}
	var there []catalog.Member
	for _, m := range s.Members {
		if b := p.broker(m.Node); b != nil && b.up && b.Directory == m.Directory {
			there = append(there, m)
		}
	}
	return s.Suffice(there)
}

// restore replaces replicas on brokers that are gone, and takes those apart that could fail together without need.
func (p *planner) restore() {
	hopeless := map[string]bool{}
	for i := range p.parts {
		q := &p.parts[i]
		if q.moving {
			continue
		}
		if at := slices.IndexFunc(q.replicas, p.lost); at >= 0 {
			p.replace(q, p.leaves, p.gone(q.replicas[at]))
		} else if p.named && !q.resting && p.up(q.replicas) { // who has just put it there has a reason
			p.separate(q, hopeless)
		}
	}
}

// leaves says that a broker is to have no replicas.
func (p *fleet) leaves(node int32) bool { return p.lost(node) || p.broker(node).draining }

// replace moves a partition off the brokers that leave.
func (p *planner) replace(q *part, leaves func(int32) bool, reason string) {
	stay := slices.DeleteFunc(slices.Clone(q.replicas), leaves)
	switch {
	case !p.able(q.shard):
		p.cannot(reason + ", and a majority of the replicas is lost")
	case !p.up(stay):
		p.cannot(reason + ", but another replica is also unreachable")
	default:
		p.need(q, p.complete(q, stay, len(q.replicas)), reason, reason+", but no other broker has enough free space")
	}
}

// separate moves one replica of a partition if that puts the replicas on more machines, or in more racks. It notes sets for which
// nothing helps.
func (p *planner) separate(q *part, hopeless map[string]bool) {
	machines, racks := p.domains(q.replicas)
	if machines == len(q.replicas) && racks == len(q.replicas) {
		return
	}
	var set []byte
	for _, node := range slices.Sorted(slices.Values(q.replicas)) {
		set = binary.AppendVarint(set, int64(node))
	}
	if hopeless[string(set)] {
		return
	}
	now := candidate{broker: p.broker(q.replicas[0]), machines: machines, racks: racks, load: -1}
	stay, best := p.apart(q, 0, now)
	if stay == nil {
		hopeless[string(set)] = true
		return
	}
	if stay, best = p.apart(q, q.bytes, now); stay == nil {
		return
	}
	reason := "two replicas were in one rack"
	if best.machines > machines {
		reason = "two replicas were on one machine"
	}
	p.need(q, p.led(q, append(stay, best.Node)), reason, "")
}

// apart finds the replica whose move helps most, and where to.
func (p *planner) apart(q *part, bytes int64, best candidate) (stay []int32, _ candidate) {
	for _, node := range q.replicas {
		others := without(q.replicas, node)
		if c := p.next(others, q.replicas, bytes, len(q.replicas), false); c.broker != nil && c.better(&best) {
			stay, best = others, c
		}
	}
	return stay, best
}

// grow gives replicas to topics for which nobody has chosen how many. Two are not one better than one: then both must be there.
func (p *planner) grow() {
	there := 0
	for i := range p.brokers {
		if p.brokers[i].counts {
			there++
		}
	}
	if there < Factor {
		return
	}
	reason := fmt.Sprintf("nobody chose a replication factor, and there are %d brokers now", there)
	for turn := range 3 { // without the offsets of groups nothing else goes on
		for i := range p.parts {
			q := &p.parts[i]
			if q.moving || !q.topic.Grows || len(q.replicas) >= Factor || turnOf(q.topic.Name) != turn || !p.up(q.replicas) {
				continue
			}
			stay := slices.DeleteFunc(slices.Clone(q.replicas), func(n int32) bool { return p.broker(n).draining })
			p.need(q, p.complete(q, stay, Factor), reason, reason+", but fewer than three have enough free space")
		}
	}
}

func turnOf(topic string) int {
	switch {
	case topic == "__consumer_offsets":
		return 0
	case catalog.IsInternal(topic):
		return 1
	}
	return 2
}

// mourn says which partitions do not get back what a broker had in a directory that is lost, since most of the other replicas are lost,
// too. The rest is moved at once, whatever else is under way (renew.go in package store).
func (p *planner) mourn() {
	lost := map[uint64]int32{}
	for _, s := range p.image.Shards.All {
		for _, m := range s.Members {
			if b := p.broker(m.Node); b != nil && b.up && b.Directory != m.Directory && !p.able(s.ID) {
				lost[s.ID] = m.Node
			}
		}
	}
	if len(lost) == 0 {
		return
	}
	for i := range p.parts {
		q := &p.parts[i]
		if node, all := lost[q.shard]; all && !q.moving && p.up(q.replicas) {
			p.cannot(fmt.Sprintf("broker %d has a different data directory than before, and a majority of the replicas is lost", node))
		}
	}
}

// drain moves partitions off brokers that are to lose them, first those that they lead.
func (p *planner) drain() {
	if !slices.ContainsFunc(p.brokers, func(b broker) bool { return b.draining }) {
		return
	}
	for _, led := range []bool{true, false} {
		for i := range p.parts {
			q := &p.parts[i]
			if at := slices.IndexFunc(q.replicas, p.leaves); !q.moving && at >= 0 && p.leaves(q.replicas[0]) == led {
				p.replace(q, p.leaves, fmt.Sprintf("broker %d drains", q.replicas[at]))
			}
		}
	}
}

// relieve moves the largest partitions off nearly full disks, to disks with clearly more free space.
func (p *planner) relieve() {
	for i := range p.brokers {
		b := &p.brokers[i]
		if !b.counts || b.relieved() {
			continue
		}
		reason := ""
		for _, q := range p.largest() {
			if b.relieved() {
				break
			}
			if !p.steady(q) || !slices.Contains(q.replicas, b.Node) {
				continue
			}
			stay := without(q.replicas, b.Node)
			next := p.next(stay, q.replicas, q.bytes, len(q.replicas), true)
			if next.broker == nil || percent(next.used+q.bytes, next.total)+enough > percent(b.used-b.leaving, b.total) || p.worse(q, &next) {
				continue
			}
			if reason == "" {
				reason = fmt.Sprintf("broker %d held %d %% of its disk, the others %d %%", b.Node, b.held, p.others(b))
			}
			p.move(q, p.led(q, append(stay, next.Node)), reason)
		}
	}
}

// enough is by how many percent of the disk another broker must hold less for a move to be worth it.
const enough = 5

func percent(part, of int64) int64 { return 100 * part / max(of, 1) }

// others is what the other brokers hold of their disks on average, in percent.
func (p *fleet) others(b *broker) int {
	sum, n := 0, 0
	for i := range p.brokers {
		if o := &p.brokers[i]; o.counts && o.Node != b.Node {
			sum, n = sum+o.held, n+1
		}
	}
	return sum / max(n, 1)
}

// worse says that a candidate would put a partition on fewer machines or in fewer racks than it is.
func (p *planner) worse(q *part, c *candidate) bool {
	machines, racks := p.domains(q.replicas)
	return c.machines < machines || c.racks < racks
}
