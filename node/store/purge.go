package store

import (
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// purgeEvery is the minimum time between two rounds of purges, and purgeAtOnce limits the topics purged in a round.
	purgeEvery  = time.Second
	purgeAtOnce = 256
	// clockCheckEvery limits how long a change of the wall clock goes unnoticed while a deleted topic waits for its
	// expiry.
	clockCheckEvery = time.Minute
)

// compareDeleted is compare for deleted topics: their partitions are kept until they are purged.
func (r *reconciler) compareDeleted(image *catalog.Image) {
	ordered.Diff(r.image.Deleted, image.Deleted, func(_ catalog.ID, previous, current **catalog.DeletedTopic) {
		if current == nil {
			r.dropUnlessStored(image, (*previous).Topic)
		} else if t := (*current).Topic; previous == nil || !r.comparePartitions(image, (*previous).Topic, t) {
			r.configure(image, t)
			r.each(t, r.plan)
		}
	})
}

// dropUnlessStored drops the partitions of a topic of the previous image, unless the new image still stores it.
func (r *reconciler) dropUnlessStored(image *catalog.Image, t *catalog.Topic) {
	if _, stored := image.StoredTopic(t.ID); !stored {
		r.each(t, func(s *shard.Shard, id partition.ID, _ *catalog.Partition) { r.plan(s, id, nil) })
	}
}

// purgeExpired proposes, on the active controller, to purge the deleted topics whose undelete window has ended, and
// returns when to call it again. It does not wait for the outcome: a remaining topic is proposed again, and the catalog
// rejects duplicates.
func (r *reconciler) purgeExpired() host.Instant {
	image, clock := r.image, r.set.clock
	if image.Deleted.Len() == 0 || !r.set.catalog.Status().Serving {
		return host.Never
	}
	now := clock.Now()
	if now < r.purgeAfter {
		return r.purgeAfter
	}
	r.purgeAfter = now.Add(purgeEvery)
	if _, compared := clock.compared.Try(); !compared {
		return r.purgeAfter
	}
	wall, wait, proposed := clock.Wall().UnixMilli(), clockCheckEvery.Milliseconds(), 0
	for id, d := range image.Deleted.All {
		wait = min(wait, max(d.Until-wall, 0))
		due := d.Until
		if due <= wall {
			due = r.set.Retention.PurgeTime(image, d)
		}
		if due <= wall && proposed < purgeAtOnce {
			proposed++
			r.set.host.Log.Info("purging a deleted topic whose undelete window has ended", "topic", d.Topic.Name, "id", id)
			// The image may be stale. The command names the number of this deletion, so the catalog rejects it if the
			// topic has been undeleted since, or deleted again.
			purge := catalog.PurgeTopic{ID: id, Number: d.Number}
			r.set.catalog.Propose(catalog.Encode(purge, image.Level()))
		}
	}
	return max(r.purgeAfter, now.Add(time.Duration(wait)*time.Millisecond))
}

// DeletedTopics returns the deleted topics of the local image. Unlike Catalog it does not yield, so it costs no
// scheduling point.
func (s *Set) DeletedTopics() ordered.Map[catalog.ID, *catalog.DeletedTopic] {
	return s.metadata.published.Peek().Deleted
}

// LookupStored is Lookup that also finds the partitions of a deleted topic, which clients must not reach.
func (s *Set) LookupStored(topic [16]byte, index int32) (Partition, wire.ErrorCode) {
	t, _ := s.Catalog().StoredTopic(topic)
	return s.lookup(t, index)
}

// FollowStored is Follow that also finds the partitions of a deleted topic.
func (s *Set) FollowStored(topic [16]byte, index int32) (Partition, wire.ErrorCode) {
	t, _ := s.Catalog().StoredTopic(topic)
	return s.follow(t, index)
}

// StoredBytes returns the size of the local replicas of a topic, deleted or not.
func (s *Set) StoredBytes(t *catalog.Topic) (bytes int64) {
	for i := range t.Partitions {
		if at, code := s.follow(t, int32(i)); code == wire.ErrNone {
			bytes += at.Log.View().Bytes
		}
	}
	return bytes
}
