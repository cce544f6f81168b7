package balance

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
)

// Drainable returns an error if a broker cannot be drained, because the other brokers are too few or lack
// free space.
func Drainable(image *catalog.Image, loads []Load, node int32) error {
	var others []int32
	var held, room int64
	for _, b := range image.Brokers.All {
		i := slices.IndexFunc(loads, func(l Load) bool { return l.Node == b.Node })
		if b.Node == node {
			if i >= 0 {
				held = loads[i].held()
			}
			continue
		}
		if catalog.Draining(image, b.Node) {
			continue
		}
		others = append(others, b.Node)
		if i >= 0 && loads[i].Total > 0 {
			room += max(left(loads[i].Total, loads[i].Free), 0)
		}
	}
	for t := range image.StoredTopics {
		for i := range t.Partitions {
			replicas := t.Partitions[i].Replicas
			m, moving := image.Moves.Get(catalog.PartitionID{Topic: t.ID, Index: int32(i)})
			if moving && len(m.Replicas) > len(replicas) {
				replicas = m.Replicas
			}
			if len(replicas) > len(others) && slices.Contains(replicas, node) {
				return fmt.Errorf("topic %s has %s, and without broker %d there %s for them",
					image.Label(t), counted(len(replicas), "replica"), node, are(len(others)))
			}
		}
	}
	if held > room {
		return fmt.Errorf("broker %d holds %s, but the other brokers have free space for only %s", node, size(held), size(room))
	}
	return nil
}

// held is the size of all partitions.
func (l *Load) held() (bytes int64) {
	for _, t := range l.Topics {
		for _, p := range t.Partitions {
			bytes += p.Bytes
		}
	}
	return bytes
}

func counted(n int, what string) string {
	if n != 1 {
		what += "s"
	}
	return fmt.Sprint(n, " ", what)
}

func are(brokers int) string {
	if brokers == 1 {
		return "is 1 broker"
	}
	return fmt.Sprint("are ", brokers, " brokers")
}
