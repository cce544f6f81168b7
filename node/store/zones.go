package store

import (
	"millrace/node/internal/zones"
	"millrace/partition"
)

// Zones returns the meter of the traffic between zones. It is nil if this node has no rack.
func (s *Set) Zones() *zones.Meter { return s.zones }

// countFetched counts records that a repair or a reassignment has fetched from a node, which may be this one.
func (s *Set) countFetched(id partition.ID, from int32, bytes int) {
	if from != s.o.Node {
		s.zones.Add(id.Topic, zones.Repair, s.zones.PathToBroker(from), int64(bytes))
	}
}

// countCarried is peer.Options.Carried. What a starting broker exchanges before it knows its peer's zone is left out, or
// every figure since the start would be shown as a lower limit.
func (s *Set) countCarried(node int32, bytes int64) {
	if path := s.zones.PathToBroker(node); path != zones.UnknownZone {
		s.zones.Carried(zones.Replication, path, bytes)
	}
}
