package store

import (
	"slices"
	"time"

	"millrace/node/level"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// limitProducersEvery is how often the producer state is compared with its limit.
	limitProducersEvery = time.Second
	// evictionTimeout limits the wait for one shard; the next check tries again.
	evictionTimeout = 5 * time.Second
)

// ProducerEntries is the number of producer-partition pairs that the replicas on this node remember.
func (s *Set) ProducerEntries() (n int64) {
	for _, one := range s.shards.Load().All {
		n += one.ProducerEntries()
	}
	return n
}

// expireProducers has the shards that are led from here forget idle producers.
func (s *Set) expireProducers() {
	expiration := s.o.ProducerExpiration(s.Catalog()).Milliseconds()
	for _, one := range s.shards.Load().All {
		if one.Status().Serving && one.ProducerEntries() > 0 {
			one.ExpireProducers(expiration)
		}
	}
}

// limitProducers evicts producers from the shards that are led from here and have more than their share of the limit. The leaders
// of the other shards do the same. It evicts a tenth more than it must, so that it is not needed again at once.
func (s *Set) limitProducers() {
	if s.o.MaxProducerEntries <= 0 || s.ProducerEntries() <= s.o.MaxProducerEntries || s.Level() < level.Six {
		return
	}
	shards := s.shards.Load()
	var sizes []int64
	for _, one := range shards.All {
		sizes = append(sizes, one.ProducerEntries())
	}
	share := fairShare(sizes, s.o.MaxProducerEntries)
	for _, one := range shards.All {
		if one.Status().Serving && one.ProducerEntries() > share && !s.stopped() {
			s.evictProducers(one, int(share-share/10))
		}
	}
}

// fairShare is the largest size to which the sizes above it can be cut for their sum to be at most limit.
func fairShare(sizes []int64, limit int64) int64 {
	slices.Sort(sizes)
	left := limit
	for i, size := range sizes {
		if share := left / int64(len(sizes)-i); size > share {
			return share
		}
		left -= size
	}
	return limit
}

// evictProducers has a shard forget all but about keep producer-partition pairs.
func (s *Set) evictProducers(from *shard.Shard, keep int) {
	deadline := s.host.Clock.Now().Add(evictionTimeout)
	asked, ok := from.ProducerImages()
	if !ok {
		return
	}
	images, ok := awaitUntil(s.tasks, asked, deadline)
	if !ok {
		return
	}
	var cutoff int64
	s.host.Tasks.Compute("evict-producers", 32*int(from.ProducerEntries()), func() { cutoff, ok = partition.EvictionCutoff(images, keep) })
	if ok {
		awaitUntil(s.tasks, from.EvictProducers(cutoff), deadline)
	}
}
