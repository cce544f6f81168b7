package balance

import (
	"slices"

	"millrace/node/catalog"
)

// Awaited counts the partitions without a replica on a node that have too few replicas and are going to get more: those that
// lost some with their majority, and, with growing, those for which nobody chose a replication factor. It is 0 while a broker
// is fenced, because the plan may then wait for any time.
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
	for _, t := range image.Topics.All {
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

// HasRoom reports whether a disk is given new replicas.
func HasRoom(total, free int64) bool { return left(total, free) >= 0 }
