package recovery

import (
	"slices"

	"millrace/node/catalog"
	"millrace/node/shard"
)

// CreatedByOtherHistory reports whether a local shard of partitions was created by cluster metadata that the image does not
// continue. The image must be newer than the start of this node.
func CreatedByOtherHistory(image *catalog.Image, local *shard.Shard) bool {
	if listed, ok := image.Shard(local.ID()); ok {
		return !SameShard(listed, local)
	}
	return local.ID() >= image.NextShard
}

// SameShard reports whether a local shard is the one that the catalog lists under its id. Members never change, but each
// history assigns the ids anew.
func SameShard(listed *catalog.Shard, local *shard.Shard) bool {
	for _, m := range local.Members() {
		same := func(l catalog.Member) bool { return l.Replica == m.Replica && l.Node == m.Node }
		if m.Node >= 0 && !slices.ContainsFunc(listed.Members, same) {
			return false
		}
	}
	return len(listed.Members) == len(local.Members())
}
