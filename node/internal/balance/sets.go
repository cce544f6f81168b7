package balance

import (
	"slices"

	"millrace/node/catalog"
)

// addSets notes the sets of those that are placed now, and of those that exist.
func (p *planner) addSets() {
	p.sets, p.setCounts, p.substituted = map[int32][][]int32{}, map[int]int{}, map[shardMember][]*broker{}
	sizes := make([]bool, max(Factor, len(p.brokers))+1)
	sizes[Factor] = true
	for _, s := range p.image.Shards.All {
		if s.Partitions == 0 {
			continue
		}
		nodes := make([]int32, len(s.Members)) // in order
		for i, m := range s.Members {
			nodes[i] = m.Node
		}
		p.addSet(nodes)
		if len(nodes) < len(sizes) {
			sizes[len(nodes)] = true
		}
	}
	for size, is := range sizes {
		if !is {
			continue
		}
		for _, set := range catalog.MemberSets(p.image, size) {
			p.addSet(set)
			p.copysets = append(p.copysets, set)
		}
	}
}

func (p *planner) addSet(nodes []int32) {
	if p.known(nodes, len(nodes)) {
		return
	}
	p.setCounts[len(nodes)]++
	for _, node := range nodes {
		p.sets[node] = append(p.sets[node], nodes)
	}
}

// known says that some nodes, at least one, are part of a member set of a size.
func (p *planner) known(nodes []int32, size int) bool {
	return slices.ContainsFunc(p.sets[nodes[0]], func(set []int32) bool {
		return len(set) == size && !slices.ContainsFunc(nodes, func(n int32) bool { return !slices.Contains(set, n) })
	})
}

// many says that there are enough member sets of a size.
func (p *planner) many(size int) bool { return p.setCounts[size] >= maxSets*len(p.brokers) }

// shardMember is a broker in a shard.
type shardMember struct {
	shard uint64
	node  int32
}

// substitutes lists the brokers that could replace one replica of a partition, by failure domains and member sets. The
// list is cached for the partition's shard, so the caller must still check its choice with accepts.
func (p *planner) substitutes(q *part, node int32) []*broker {
	if q.moving || q.redirected { // its replicas are not those of its shard
		return nil
	}
	key := shardMember{q.shard, node}
	list, ok := p.substituted[key]
	if !ok {
		stay := without(q.replicas, node)
		for i := range p.brokers {
			b := &p.brokers[i]
			if nodes := append(stay, b.Node); !slices.Contains(q.replicas, b.Node) && p.allowsSet(nodes) && p.keepsDomains(q, nodes) {
				list = append(list, b)
			}
		}
		p.substituted[key] = list
	}
	return list
}
