package shard

import "millrace/partition"

// Look returns a partition's Place, or nil, and whether this replica is serving as leader. It is for observers outside
// the node's tasks, such as the simulator's checks, and is not a scheduling point.
func (s *Shard) Look(id partition.ID) (place *Place, leads bool) {
	place, _ = s.PeekHeld(id)
	return place, s.status.Peek().Serving
}

// PeekStatus is Status for such observers.
func (s *Shard) PeekStatus() *Status { return s.status.Peek() }
