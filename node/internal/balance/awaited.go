package balance

import (
	"slices"

	"millrace/node/catalog"
)

// Awaited counts the under-replicated partitions that will get more replicas and have none on the node: those
// that lost replicas with their quorum and, if growing is set, those without an explicit replication factor.
// It is 0 while a broker is fenced, because the plan may then be delayed indefinitely.
func Awaited(image *catalog.Image, node int32, growing bool) int {
	brokers := 0
	for _, b := range image.Brokers.All {
		if b.Fenced {
			return 0
		}
		if !catalog.Draining(image, b.Node) {
			brokers++
		}
	}
	if catalog.Draining(image, node) {
		return 0
	}
	n := 0
	for t := range image.StoredTopics {
		for _, p := range t.Partitions {
			wants := int(p.Wants)
			if growing && t.Grows {
				wants = max(wants, Factor)
			}
			if len(p.Replicas) < wants && wants <= brokers && !slices.Contains(p.Replicas, node) && catalog.Current(image, p.Shard) {
				n++
			}
		}
	}
	return n
}

// HasRoom reports whether a disk has enough free space for new replicas.
func HasRoom(total, free int64) bool { return left(total, free) >= 0 }
