package store

import (
	"reflect"

	"millrace/node/catalog"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

// compare notes what the new image asks for that the last one did not.
func (r *reconciler) compare(image *catalog.Image) {
	all := false
	ordered.Diff(r.image.Resources, image.Resources, func(ordered.String, **catalog.Resource, **catalog.Resource) { all = true })
	if all {
		for t := range image.StoredTopics {
			r.configure(image, t)
		}
	}
	ordered.Diff(r.image.Topics, image.Topics, func(_ ordered.String, was, is **catalog.Topic) {
		if was != nil && (is == nil || (*is).ID != (*was).ID) {
			r.dropUnlessStored(image, *was)
		}
		if is != nil && (was == nil || !r.comparePartitions(image, *was, *is)) {
			if !all {
				r.configure(image, *is)
			}
			r.each(*is, r.plan)
		}
	})
	r.compareDeleted(image)
	r.image = image
}

// configure gives the partitions of a topic their settings.
func (r *reconciler) configure(image *catalog.Image, t *catalog.Topic) {
	settings := r.set.o.Settings(image, t)
	r.each(t, func(s *shard.Shard, id partition.ID, p *catalog.Partition) {
		settings.Wants = int(p.Wants)
		s.Configure(id, settings)
	})
}

// comparePartitions follows a topic of which only some partitions have changed, as with each step of a large move. false says that
// more has changed, and that nothing was done.
func (r *reconciler) comparePartitions(image *catalog.Image, was, is *catalog.Topic) bool {
	settings := r.set.o.Settings(image, is)
	if was.ID != is.ID || len(was.Partitions) != len(is.Partitions) || !reflect.DeepEqual(r.set.o.Settings(r.image, was), settings) {
		return false
	}
	for i := range is.Partitions {
		old, p := was.Partitions[i], is.Partitions[i]
		if p == old {
			continue
		}
		if !p.Unborn && !old.Unborn && p.Shard == old.Shard && p.Moved == old.Moved && p.Base == old.Base && p.Wants == old.Wants {
			continue
		}
		if s, here := r.set.shards.Load().Get(ordered.Int(p.Shard)); here {
			id := partition.ID{Topic: is.ID, Index: int32(i)}
			settings.Wants = int(p.Wants)
			s.Configure(id, settings)
			r.plan(s, id, p)
		}
	}
	return true
}
