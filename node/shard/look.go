package shard

import "millrace/partition"

// Look is what a partition is like in a shard for who watches from outside: no task gets a turn. leads says that this replica leads
// the shard; the place is nil where there is none.
func (s *Shard) Look(id partition.ID) (place *Place, leads bool) {
	place, _ = s.places.Peek().Get(id)
	return place, s.status.Peek().Serving
}
