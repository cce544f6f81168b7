package store

import (
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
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

// PeekPair returns the state of a local replica of two, or the zero value. It does not yield.
func (s *Set) PeekPair(in uint64) shard.PairStatus {
	at, ok := s.shards.Peek().Get(ordered.Int(in))
	if !ok {
		return shard.PairStatus{}
	}
	return at.PeekStatus().Pair
}
