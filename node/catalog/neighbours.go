package catalog

import (
	"cmp"
	"slices"

	"millrace/internal/base/ordered"
)

// MaxNeighbours is the number of neighbours that placement and the balancer try not to exceed for any broker, because
// each costs connections and heartbeats. Failure domains and explicit assignments take priority. Apply depends on it
// from level 7, so only a new feature level can change it.
const MaxNeighbours = 16

// Neighbours returns the sorted IDs of the brokers that share a shard with a broker, even an empty one.
func (i *Image) Neighbours(node int32) []int32 {
	var nodes []int32
	for other := range i.placed.broker(node).shared.All {
		nodes = append(nodes, int32(other))
	}
	return nodes
}

// exceedsNeighbours reports whether a shard on these nodes would give one of them a new neighbour beyond the limit.
func (p *placer) exceedsNeighbours(nodes []int32) bool {
	for _, node := range nodes {
		shared, added := p.image.placed.broker(node).shared, 0
		for _, other := range nodes {
			if _, ok := shared.Get(ordered.Int(other)); !ok && other != node {
				added++
			}
		}
		if added > 0 && shared.Len()+added > MaxNeighbours {
			return true
		}
	}
	return false
}

// withinNeighbours replaces a copyset that exceeds the limit by a set with the same leader that does not, and that spans
// as many machines and racks. If it finds none, it returns the copyset.
func (p *placer) withinNeighbours(copyset []int32, leader int32) []int32 {
	machines, racks := p.domains(copyset)
	unfit := func(set []int32) bool {
		if len(set) != len(copyset) || slices.ContainsFunc(set, func(node int32) bool { return !p.layout.isOpen(node) }) {
			return true
		}
		m, r := p.domains(set)
		return m < machines || r < racks || p.exceedsNeighbours(set)
	}
	sets := slices.Clone(p.sets.open[leader])
	for _, set := range p.image.placed.broker(leader).sets.All {
		sets = append(sets, *set)
	}
	if best := p.best(slices.DeleteFunc(sets, unfit)); best != nil {
		return best
	}
	if set := p.newSet(leader, len(copyset)); !unfit(set) {
		return set
	}
	return copyset
}

// newSet adds to a leader, one by one, the broker that adds the most failure domains and has the fewest neighbours.
func (p *placer) newSet(leader int32, size int) []int32 {
	set := []int32{leader}
	for range min(size-1, MaxNeighbours) {
		var best []int32
		var bestMachines, bestRacks, fewest int
		for _, node := range p.layout.open {
			with := append(slices.Clip(set), node)
			if slices.Contains(set, node) || p.exceedsNeighbours(with) {
				continue
			}
			machines, racks := p.domains(with)
			neighbours := p.image.placed.broker(node).shared.Len()
			if best == nil || cmp.Or(bestMachines-machines, bestRacks-racks, neighbours-fewest) < 0 {
				best, bestMachines, bestRacks, fewest = with, machines, racks, neighbours
			}
		}
		if best == nil {
			return nil
		}
		set = best
	}
	slices.Sort(set)
	return set
}

// domains counts the machines and racks of registered brokers. An unnamed one is a domain of its own.
func (p *placer) domains(nodes []int32) (machines, racks int) {
	seen := make([]*Broker, 0, 8)
	for _, node := range nodes {
		b, _ := p.image.Broker(node)
		if b.Machine == "" || !slices.ContainsFunc(seen, func(other *Broker) bool { return other.Machine == b.Machine }) {
			machines++
		}
		if b.Rack == "" || !slices.ContainsFunc(seen, func(other *Broker) bool { return other.Rack == b.Rack }) {
			racks++
		}
		seen = append(seen, b)
	}
	return machines, racks
}
