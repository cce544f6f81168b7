package repair

import (
	"slices"

	"millrace/node/catalog"
)

// fillSource is a replica from which missing records can be fetched: in the partition's own shard, or in the source
// shard of its move.
type fillSource struct {
	node  int32
	shard uint64
	// number is the move number if shard is the source of a move, and otherwise 0.
	number uint64
	// truncation is set if the move truncates the partition. Offsets >= truncation.End must not be fetched from this
	// replica.
	truncation *catalog.Truncation
}

// sources returns the replicas that may have a partition's missing records. During a move, those of the source shard
// come first, beginning with the local one.
func (f *Filler) sources(j *fillJob) (all []fillSource) {
	image := f.o.Node.Catalog()
	if m, moving := image.Moves.Get(catalogID(j.id)); moving && m.To == j.shard.ID() {
		from := f.o.Moves.Origin(image, m)
		for _, node := range f.o.Moves.NodesWith(image, from) {
			s := fillSource{node, from, m.Number, m.Truncation}
			if node == f.o.Self {
				all = append([]fillSource{s}, all...)
			} else {
				all = append(all, s)
			}
		}
	}
	for _, m := range j.shard.Members() {
		if m.Node != f.o.Self && m.Node >= 0 {
			all = append(all, fillSource{node: m.Node, shard: j.shard.ID()})
		}
	}
	return all
}

// firstSource returns the index of the source with which a job begins. Jobs take the in-sync replicas in turn, so that
// a rebuild uses all their disks and links.
func (f *Filler) firstSource(j *fillJob, all []fillSource) int {
	if f.isLocal(j, all[0]) || all[0].truncation != nil {
		return 0
	}
	leader, _ := f.o.Node.Leader(all[0].shard)
	var healthy []int
	for i, s := range all {
		if f.Throttle(j.id, []int32{s.node}) > 0 {
			return 0 // another source would evade a throttle that is set on only some
		}
		if s.shard == all[0].shard && slices.Contains(leader.InSync, s.node) && !f.o.Node.Demoted(s.node) {
			healthy = append(healthy, i)
		}
	}
	if len(healthy) == 0 {
		return 0
	}
	return healthy[f.started.Add(1)%int64(len(healthy))]
}

// isLocal reports whether this node has a source's files. After a disk was replaced, it is listed without having them.
func (f *Filler) isLocal(j *fillJob, from fillSource) bool {
	_, held := f.o.Moves.HeldIn(from.shard, j.id)
	return held && f.canLink(from)
}
