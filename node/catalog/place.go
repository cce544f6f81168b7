package catalog

import (
	"encoding/binary"
	"slices"
	"strconv"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// DrainConfig is the broker config that marks a broker as draining.
const DrainConfig = "broker.drain"

// Draining reports whether a broker is draining: it gets no new partitions, and its replicas are reassigned.
func Draining(i *Image, node int32) bool {
	if i.Level() < level.Four { // older programs place without looking
		return false
	}
	value, _ := i.Configs(ResourceBroker, strconv.Itoa(int(node))).Get(DrainConfig)
	return value == "true"
}

// placer places the partitions of one command. A partition costs about the number of brokers, however many partitions and
// shards exist.
type placer struct {
	image  *Image
	layout *layout
	// lead and own count the partitions that each broker of layout.open is to lead, in the cluster and of this topic.
	lead, own []int
	// held is how many replicas of this topic a broker has. It stays empty below level 6, whose programs place without it.
	held map[int32]int
	// sets are those of the topic's replication factor.
	sets *brokerCopysets
	// avoid is a shard that put ignores, or 0.
	avoid uint64
}

// newPlacer prepares the placement of partitions of a topic that has some already.
func (i *Image) newPlacer(existing []*Partition) *placer {
	l := i.refreshLayout()
	p := &placer{image: i, layout: l, lead: make([]int, len(l.open)), own: make([]int, len(l.open)), held: map[int32]int{}}
	for n, node := range l.open {
		p.lead[n], _ = i.placed.led.Get(ordered.Int(node))
	}
	for _, e := range existing {
		p.count(e.Replicas, 0)
	}
	return p
}

// count notes a partition of the topic. added is 1 if it is new to the cluster, and otherwise 0.
func (p *placer) count(replicas []int32, added int) {
	if n, open := slices.BinarySearch(p.layout.open, replicas[0]); open {
		p.own[n]++
		p.lead[n] += added
	}
	if p.image.Level() >= level.Six {
		for _, node := range replicas {
			p.held[node]++
		}
	}
}

// holds counts the replicas of the topic in a set.
func (p *placer) holds(set []int32) int {
	n := 0
	for _, node := range set {
		n += p.held[node]
	}
	return n
}

// setKey names a set of nodes, in order of their ids.
func setKey(nodes []int32) string {
	key := make([]byte, 0, 32)
	for _, node := range nodes {
		key = binary.BigEndian.AppendUint32(key, uint32(node))
	}
	return string(key)
}

// leaderKey names a set of nodes with the one of them that should lead.
func leaderKey(leader int32, nodes []int32) string { return setKey([]int32{leader}) + setKey(nodes) }

// choose returns the replicas of one more partition, the preferred leader first. The leader is the broker that leads the
// fewest partitions of the topic, among those the one that leads the fewest of all, and is not fenced. Then the set with
// the fewest partitions is taken among the few that the leader is part of, first of all one without fenced brokers; but
// when there are not enough others, a fenced one is taken: it will be filled when it comes back.
func (p *placer) choose(replication int) ([]int32, Result) {
	p.sets = p.layout.copysets(p.image, replication)
	if len(p.sets.all) == 0 {
		return nil, refuse(wire.ErrInvalidReplicationFactor,
			"Unable to replicate the partition %d time(s): The target replication factor of %d cannot be reached because only %d broker(s) are registered or some brokers have all their log directories cordoned.",
			replication, replication, p.image.Brokers.Len())
	}
	if len(p.layout.open) == 0 {
		return nil, refuse(wire.ErrInvalidReplicationFactor,
			"Unable to replicate the partition %d time(s): All brokers are currently fenced.", replication)
	}
	least := 0
	for n := range p.own {
		if p.own[n] < p.own[least] || (p.own[n] == p.own[least] && p.lead[n] < p.lead[least]) {
			least = n
		}
	}
	leader := p.layout.open[least]
	best := p.best(p.sets.all[leader])
	if p.fenced(best) > 0 && len(p.sets.open) > 0 {
		best = p.best(p.sets.open[leader])
	}
	if p.image.Level() >= level.Seven && p.exceedsNeighbours(best) {
		best = p.withinNeighbours(best, leader)
	}
	return inOrder(best, leader, p.own[least]), Result{}
}

// best returns the first set that has the fewest fenced brokers, among those the fewest replicas of the topic, and then the
// fewest partitions.
func (p *placer) best(sets [][]int32) (best []int32) {
	var least [3]int
	for _, set := range sets {
		load, _ := p.image.placed.load.Get(ordered.String(setKey(set)))
		if cost := [3]int{p.fenced(set), p.holds(set), load}; best == nil || slices.Compare(cost[:], least[:]) < 0 {
			best, least = set, cost
		}
	}
	return best
}

// fenced counts the fenced brokers of a set.
func (p *placer) fenced(set []int32) int {
	n := 0
	for _, node := range set {
		if b, ok := p.image.Broker(node); ok && b.Fenced {
			n++
		}
	}
	return n
}

// inOrder is a set as the replicas of a partition: the leader first, the others from another one on with every turn.
func inOrder(set []int32, leader int32, turn int) []int32 {
	at := slices.Index(set, leader)
	others := slices.Concat(set[at+1:], set[:at])
	replicas := []int32{leader}
	for n := range others {
		replicas = append(replicas, others[(n+turn)%len(others)])
	}
	return replicas
}

// put places a partition of a topic on its replicas, and returns its shard. The candidates have these
// members, the first replica as preferred leader, and the topic's route. It takes the one with the fewest partitions, or a
// new one while there are fewer than the leader's lanes and none is empty.
func (p *placer) put(t *Topic, replicas []int32) uint64 {
	route := p.image.routeFor(t, replicas)
	nodes := slices.Sorted(slices.Values(replicas))
	var best *Shard
	usable := 0
	for _, id := range p.image.placed.shards(replicas[0], nodes) {
		s, _ := p.image.Shard(id)
		if id == p.avoid || s.Route != route || !p.image.current(id) || p.image.AwaitsHolder(s) {
			continue
		}
		usable++
		if best == nil || s.Partitions < best.Partitions {
			best = s
		}
	}
	lanes := int32(1)
	if leader, ok := p.image.Broker(replicas[0]); ok {
		lanes = leader.Lanes
	}
	if best == nil || (best.Partitions > 0 && usable < int(lanes)) {
		best = p.image.createShard(replicas[0], nodes, route)
	}
	p.image.addLoad(best.ID, 1)
	p.count(replicas, 1)
	return best.ID
}

// nodes are the nodes of the members, in order.
func (s *Shard) nodes() []int32 { return NodesOf(s.Members) }

// createShard makes an empty shard, with new replica numbers. Members are in order of node ids: they are a set.
func (i *Image) createShard(preferred int32, nodes []int32, route Route) *Shard {
	s := &Shard{ID: i.NextShard, Preferred: preferred, Route: route}
	i.NextShard++
	for _, node := range nodes {
		b, _ := i.Broker(node)
		s.Members = append(s.Members, Member{Node: node, Directory: b.Directory, Replica: i.NextReplica, Generation: 1})
		i.NextReplica++
	}
	i.setShard(s)
	return s
}
