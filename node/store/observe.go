package store

import (
	"millrace/node/catalog"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

// PeekCatalog is Catalog for observers outside the node's tasks: it does not yield.
func (s *Set) PeekCatalog() *catalog.Image { return s.metadata.published.Peek() }

// PeekPartition returns a partition's place in a local shard, or nil, and whether this node leads the shard. It is for observers
// outside the node's tasks, and does not yield.
func (s *Set) PeekPartition(in uint64, id partition.ID) (place *shard.Place, leads bool) {
	at, ok := s.shards.Peek().Get(ordered.Int(in))
	if !ok {
		return nil, false
	}
	return at.Look(id)
}

// PeekPeerAbsent reports whether a local replica of two considers the other absent. It does not yield.
func (s *Set) PeekPeerAbsent(in uint64) bool {
	at, ok := s.shards.Peek().Get(ordered.Int(in))
	return ok && at.PeekStatus().Pair.PeerAbsent
}
