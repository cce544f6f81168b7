package store

import (
	"millrace/node/catalog"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

// Newest is Set.Catalog for who watches from outside: no task gets a turn.
func (s *Set) Newest() *catalog.Image { return s.metadata.published.Peek() }

// Look is what a partition is like in one of the shards here, for who watches from outside. leads says that this node leads the
// shard; the place is nil where there is none.
func (s *Set) Look(in uint64, id partition.ID) (place *shard.Place, leads bool) {
	at, ok := s.shards.Peek().Get(ordered.Int(in))
	if !ok {
		return nil, false
	}
	return at.Look(id)
}
