package holds

import (
	"cmp"
	"maps"
	"slices"

	"millrace/node/catalog"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// substantialParts is the number of parts of a disk, of which queues must hold one before their partitions are refused.
// Refusing less would stop ordinary queues, and save the others little time.
const substantialParts = 20

// heldTopic is what queues hold of one topic on a disk.
type heldTopic struct {
	id   catalog.ID
	held []store.Held
	// partitions has the most that a queue holds of each, and bytes their sum: two queues hold the same segments.
	partitions map[int32]int64
	bytes      int64
}

// byTopic returns the topics of which queues hold something, the largest first, and the sum of their bytes. Tables do
// not count, since their holds yield to a low disk.
func byTopic(held []store.Held) (topics []*heldTopic, total int64) {
	known := map[catalog.ID]*heldTopic{}
	for _, h := range held {
		if h.Group == "" {
			continue
		}
		t := known[h.Topic.ID]
		if t == nil {
			t = &heldTopic{id: h.Topic.ID, partitions: map[int32]int64{}}
			known[t.id], topics = t, append(topics, t)
		}
		more := max(h.Bytes-t.partitions[h.Partition], 0)
		t.held = append(t.held, h)
		t.partitions[h.Partition] += more
		t.bytes += more
		total += more
	}
	slices.SortStableFunc(topics, func(a, b *heldTopic) int { return cmp.Compare(b.bytes, a.bytes) })
	return topics, total
}

// refusedTopics returns the partitions to refuse on a low disk of some size: those of the topics with the most held
// bytes, until the rest is not substantial. Topics of a similar size are refused together. Otherwise the smaller ones
// would outgrow the refused ones and take their place, until the disk is full.
func refusedTopics(held []store.Held, diskBytes int64) (refused []core.RefusedTopic) {
	topics, rest := byTopic(held)
	var similar int64
	for i, t := range topics {
		if i == 0 || t.bytes < similar {
			if rest < diskBytes/substantialParts {
				break
			}
			similar = t.bytes / 2
		}
		rest -= t.bytes
		refused = append(refused, core.RefusedTopic{
			ID: t.id, Partitions: slices.Sorted(maps.Keys(t.partitions)), Holders: core.HoldersOf(t.held),
		})
	}
	return refused
}
