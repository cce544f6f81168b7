package catalog

import (
	"cmp"
	"slices"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
)

// layout caches what placement derives from the brokers. It is valid while its inputs equal those of the image, and it
// never affects a result.
type layout struct {
	inputs layoutInputs
	// open are the sorted IDs of the brokers that are neither fenced nor draining.
	open []int32
	// sets is by replication factor.
	sets ordered.Map[ordered.Int, *brokerCopysets]
}

type layoutInputs struct {
	brokers   ordered.Map[ordered.Int, *Broker]
	resources ordered.Map[ordered.String, *Resource]
	level     level.Level
}

// brokerCopysets lists the copysets that contain each broker, in ring order: all from the ring with the fenced brokers,
// and open from the ring without them. The maps are immutable, and read by key only.
type brokerCopysets struct{ all, open map[int32][][]int32 }

func (l *layout) isOpen(node int32) bool {
	_, ok := slices.BinarySearch(l.open, node)
	return ok
}

// refreshLayout updates the cache of an image that is not published yet.
func (i *Image) refreshLayout() *layout {
	if inputs := (layoutInputs{i.Brokers, i.Resources, i.Level()}); i.layout.inputs != inputs {
		i.layout = layout{inputs: inputs}
		for _, b := range i.Brokers.All {
			if !b.Fenced && !Draining(i, b.Node) {
				i.layout.open = append(i.layout.open, b.Node)
			}
		}
	}
	return &i.layout
}

func (l *layout) copysets(image *Image, size int) *brokerCopysets {
	sets, ok := l.sets.Get(ordered.Int(size))
	if !ok {
		sets = &brokerCopysets{byMember(copysets(image, true, size)), byMember(copysets(image, false, size))}
		l.sets = l.sets.Set(ordered.Int(size), sets)
	}
	return sets
}

func byMember(sets [][]int32) map[int32][][]int32 {
	members := map[int32][][]int32{}
	for _, set := range sets {
		for _, node := range set {
			members[node] = append(members[node], set)
		}
	}
	return members
}

// MemberSets returns the copysets on which partitions with a given replication factor are placed. They
// exclude fenced and draining nodes. Each set is sorted by node ID.
func MemberSets(i *Image, replication int) [][]int32 { return copysets(i, false, replication) }

// copysets are the member sets (with fenced brokers or without) for a replication factor: few, so that the loss of so many
// nodes at once hardly ever hits all replicas of a partition, but enough that every broker shares partitions with about
// twice the factor of others, who take over from it and fill it together. The brokers stand in a ring in which racks and
// machines alternate. The set of a place in the ring is the broker there and the next ones on machines and in racks that are
// not in the set yet, as long as there are such; other machines matter more than other racks.
func copysets(image *Image, fenced bool, size int) [][]int32 {
	ring := rackRing(image, fenced)
	if size < 1 || size > len(ring) {
		return nil
	}
	var sets [][]int32
	for start := range ring {
		var set []int32
		racks, machines := map[string]bool{}, map[string]bool{}
		taken := make([]bool, len(ring))
		for _, less := range []int{2, 1, 0} { // prefer other racks and machines, then other machines, then any broker
			for n := 0; n < len(ring) && len(set) < size; n++ {
				at := (start + n) % len(ring)
				b := ring[at]
				sharesRack := b.Rack != "" && racks[b.Rack]
				sharesMachine := b.Machine != "" && machines[b.Machine]
				if taken[at] || (less > 1 && sharesRack) || (less > 0 && sharesMachine) {
					continue
				}
				taken[at], racks[b.Rack], machines[b.Machine] = true, true, true
				set = append(set, b.Node)
			}
		}
		slices.Sort(set)
		if !slices.ContainsFunc(sets, func(other []int32) bool { return slices.Equal(other, set) }) {
			sets = append(sets, set)
		}
	}
	return sets
}

// rackRing is the brokers that get partitions, racks in turn: the first of each rack, then the second of each, .... Within a
// rack it goes from machine to machine.
func rackRing(image *Image, fenced bool) []*Broker {
	var ring []*Broker
	turns, seen := map[int32]int{}, map[string]int{} // read by key only
	for node, b := range image.Brokers.All {
		if (fenced || !b.Fenced) && !Draining(image, int32(node)) {
			ring = append(ring, b)
			if b.Machine != "" {
				turns[b.Node] = seen[b.Machine]
				seen[b.Machine]++
			}
		}
	}
	slices.SortStableFunc(ring, func(a, b *Broker) int { return cmp.Compare(turns[a.Node], turns[b.Node]) })
	clear(seen)
	for _, b := range ring {
		turns[b.Node] = seen[b.Rack]
		seen[b.Rack]++
	}
	slices.SortStableFunc(ring, func(a, b *Broker) int {
		return cmp.Or(cmp.Compare(turns[a.Node], turns[b.Node]), cmp.Compare(a.Rack, b.Rack))
	})
	return ring
}
