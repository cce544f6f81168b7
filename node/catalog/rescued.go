package catalog

import (
	"slices"

	"millrace/internal/base/ordered"
)

// Rescues finds the assignments that partitions had before a rescue left them with fewer replicas. It is immutable.
type Rescues struct {
	reasons ordered.Map[ordered.Int, *Reason]
	// before has, for each partition and number of replicas, the last such assignment that a reassignment has shortened.
	before map[shortened][]int32
}

type shortened struct {
	id       PartitionID
	replicas int
}

// At returns the rescues of an image, which is r if they have not changed. r may be nil.
func (r *Rescues) At(i *Image) *Rescues {
	if r != nil && r.reasons == i.Reasons {
		return r
	}
	next := &Rescues{reasons: i.Reasons, before: map[shortened][]int32{}}
	for _, reason := range i.Reasons.All {
		for _, m := range reason.Moved {
			if len(m.Replicas) < len(m.Was) {
				next.before[shortened{m.ID, len(m.Was)}] = m.Was
			}
		}
	}
	return next
}

// Former returns a partition's last assignment with the given number of replicas, or nil if it is no longer on record.
func (r *Rescues) Former(id PartitionID, replicas int32) []int32 {
	return r.before[shortened{id, int(replicas)}]
}

// Intended returns a partition's replicas together with those that it has lost in a rescue, so that clients see its
// replication factor. If those are no longer on record, other brokers stand for them, first those that are down.
func (r *Rescues) Intended(i *Image, id PartitionID, p *Partition) []int32 {
	former := r.Former(id, p.Wants)
	if !slices.ContainsFunc(p.Replicas, func(node int32) bool { return !slices.Contains(former, node) }) {
		return former
	}
	candidates := slices.Clone(former)
	for _, fenced := range []bool{true, false} {
		for _, b := range i.Brokers.All {
			if b.Fenced == fenced {
				candidates = append(candidates, b.Node)
			}
		}
	}
	replicas := slices.Clone(p.Replicas)
	for _, node := range candidates {
		if len(replicas) < int(p.Wants) && !slices.Contains(replicas, node) {
			replicas = append(replicas, node)
		}
	}
	return replicas
}
