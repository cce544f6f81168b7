package catalog

import (
	"slices"

	"millrace/internal/base/ordered"
)

// LocalTopics are the stored topics of an image that have a replica on one broker. The value is immutable, and its zero
// value belongs to an image without topics.
type LocalTopics struct {
	// Topics is the subset of Image.Topics.
	Topics  ordered.Map[ordered.String, *Topic]
	deleted ordered.Map[ID, *DeletedTopic]
	// allTopics and allDeleted are those of the image.
	allTopics  ordered.Map[ordered.String, *Topic]
	allDeleted ordered.Map[ID, *DeletedTopic]
}

// At returns the topics of the same broker in another image, older or newer, at the cost of the difference.
func (l LocalTopics) At(image *Image, node int32) LocalTopics {
	local := func(t *Topic) bool {
		return slices.ContainsFunc(t.Partitions, func(p *Partition) bool { return slices.Contains(p.Replicas, node) })
	}
	return LocalTopics{
		Topics:    updateSubset(l.Topics, l.allTopics, image.Topics, local),
		deleted:   updateSubset(l.deleted, l.allDeleted, image.Deleted, func(d *DeletedTopic) bool { return local(d.Topic) }),
		allTopics: image.Topics, allDeleted: image.Deleted,
	}
}

// Stored yields the topics in the order of Image.StoredTopics.
func (l LocalTopics) Stored(yield func(*Topic) bool) {
	(&Image{Topics: l.Topics, Deleted: l.deleted}).StoredTopics(yield)
}

func updateSubset[K ordered.Key[K], V comparable](subset, before, after ordered.Map[K, V], keep func(V) bool) ordered.Map[K, V] {
	ordered.Diff(before, after, func(key K, _, current *V) {
		if current != nil && keep(*current) {
			subset = subset.Set(key, *current)
		} else {
			subset = subset.Delete(key)
		}
	})
	return subset
}
