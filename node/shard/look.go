package shard

import "millrace/partition"

// Look returns a partition's place, or nil, and whether this replica leads. It is for observers outside the node's tasks, and
// does not yield.
func (s *Shard) Look(id partition.ID) (place *Place, leads bool) {
	place, _ = s.places.Peek().Get(id)
	return place, s.status.Peek().Serving
}
