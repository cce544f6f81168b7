package store

import (
	"reflect"
	"slices"
	"strconv"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition"
)

// compare applies the differences between the last compared image and this one: it updates partition settings, and
// plans creations and drops.
func (r *reconciler) compare(image *catalog.Image) {
	all := topicDefaultsChanged(r.image, image, r.set.o.Node) || r.image.Namespaces != image.Namespaces
	if all {
		for t := range r.set.LocalTopics(image).Stored {
			r.configure(image, t)
		}
	}
	ordered.Diff(r.image.Topics, image.Topics, func(_ ordered.String, previous, current **catalog.Topic) {
		if previous != nil && (current == nil || (*current).ID != (*previous).ID) {
			r.dropUnlessStored(image, *previous)
		}
		if current != nil && (previous == nil || !r.comparePartitions(image, *previous, *current)) {
			if !all {
				r.configure(image, *current)
			}
			r.each(*current, r.plan)
		}
	})
	r.compareDeleted(image)
	r.compareReviews(image)
	r.image = image
}

// compareReviews updates the settings of the topics whose review of configs has begun or ended.
func (r *reconciler) compareReviews(image *catalog.Image) {
	ordered.Diff(r.image.Documents, image.Documents, func(key ordered.String, _, _ **catalog.Document) {
		id, isReview := catalog.ReviewedTopic(string(key))
		if !isReview {
			return
		}
		if t, stored := image.StoredTopic(id); stored {
			r.configure(image, t)
		}
	})
}

// topicDefaultsChanged reports whether the broker configs that a node's topics inherit differ between two images.
func topicDefaultsChanged(before, after *catalog.Image, node int32) bool {
	changed := func(name string) bool {
		return !slices.Equal(before.Configs(catalog.ResourceBroker, name), after.Configs(catalog.ResourceBroker, name))
	}
	return before.Resources != after.Resources && (changed("") || changed(strconv.Itoa(int(node))))
}

// configure gives the partitions of a topic their settings.
func (r *reconciler) configure(image *catalog.Image, t *catalog.Topic) {
	settings := r.set.o.Settings(image, t)
	r.each(t, func(s *shard.Shard, id partition.ID, p *catalog.Partition) {
		settings.Wants, settings.Moved = int(p.Wants), p.Moved
		s.Configure(id, settings)
	})
}

// comparePartitions is the fast path for a topic in which only individual partitions have changed, as in each step of a
// large reassignment. It does nothing and returns false if the topic's id, partition count or settings differ.
func (r *reconciler) comparePartitions(image *catalog.Image, previous, current *catalog.Topic) bool {
	settings := r.set.o.Settings(image, current)
	if previous.ID != current.ID || len(previous.Partitions) != len(current.Partitions) ||
		!reflect.DeepEqual(r.set.o.Settings(r.image, previous), settings) {
		return false
	}
	for i := range current.Partitions {
		old, p := previous.Partitions[i], current.Partitions[i]
		if p == old {
			continue
		}
		samePlace := p.Shard == old.Shard && p.Moved == old.Moved && p.Base == old.Base
		if !p.Unborn && !old.Unborn && samePlace && p.Wants == old.Wants {
			continue
		}
		if s, hosted := r.set.shards.Load().Get(ordered.Int(p.Shard)); hosted {
			id := partition.ID{Topic: current.ID, Index: int32(i)}
			settings.Wants, settings.Moved = int(p.Wants), p.Moved
			s.Configure(id, settings)
			r.plan(s, id, p)
		}
	}
	return true
}
