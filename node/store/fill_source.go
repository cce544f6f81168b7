package store

import (
	"millrace/node/catalog"
)

// fillSource is a replica from which a hole can be filled: of the partition's shard, or of the one that it leaves.
type fillSource struct {
	node  int32
	shard uint64
	// number is that of the move when the partition leaves the shard, else 0.
	number uint64
	// truncation is that of the move. What the replica has from there on is no longer part of the partition.
	truncation *catalog.Truncation
}

// sources are the replicas that may have what a partition lacks. While it moves, those of the shard that it leaves come first:
// this node may be one of them.
func (f *filler) sources(j *fillJob) (all []fillSource) {
	image := f.set.Catalog()
	if m, moving := image.Moves.Get(catalogID(j.id)); moving && m.To == j.shard.ID() {
		from := f.set.origin(image, m)
		for _, node := range f.set.nodesWith(image, from) {
			s := fillSource{node, from, m.Number, m.Truncation}
			if node == f.set.o.Node {
				all = append([]fillSource{s}, all...)
			} else {
				all = append(all, s)
			}
		}
	}
	for _, m := range j.shard.Members() {
		if m.Node != f.set.o.Node && m.Node >= 0 {
			all = append(all, fillSource{node: m.Node, shard: j.shard.ID()})
		}
	}
	return all
}
