package store

import (
	"math"
	"slices"
	"time"

	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/partition"
)

const (
	// limitProducersEvery is how often the producer state is compared with its limit.
	limitProducersEvery = time.Second
	// evictionTimeout limits the wait for one shard; the next check tries again.
	evictionTimeout = 5 * time.Second
	// recentProducerAge is for how long after its last write a producer is exempt from Options.AdaptProducerLimit. It
	// is well above the time for which clients retry by default.
	recentProducerAge = 15 * time.Minute
	// evictionSlack spaces the evictions out while recent producers alone exceed the limit, since each reads them all.
	evictionSlack = 15 * time.Second
	// Idle producers are evicted once all state takes evictFrom of its share, but not below minProducerShare of it.
	evictFrom        = 0.5
	minProducerShare = 0.125
)

// ProducerEntries is the number of producer-partition pairs that the replicas on this node remember.
func (s *Set) ProducerEntries() (n int64) {
	for _, local := range s.shards.Load().All {
		n += local.ProducerEntries()
	}
	return n
}

// expireProducers discards the state of idle producers in the shards that this node leads.
func (s *Set) expireProducers() {
	if !s.awaitClock() {
		return
	}
	expiration := s.o.ProducerExpiration(s.Catalog()).Milliseconds()
	for _, local := range s.shards.Load().All {
		if local.Status().Serving && local.ProducerEntries() > 0 {
			local.ExpireProducers(expiration)
		}
	}
}

// producerLimit returns the number of producer-partition pairs above which some are evicted, or 0 for no limit.
func (s *Set) producerLimit() int64 {
	limit := s.o.MaxProducerEntries
	if !s.o.AdaptProducerLimit {
		return limit
	}
	for _, used := range s.state.ProducerUsages() {
		if allowed := max(evictFrom-used.Others, minProducerShare); used.Producers > allowed {
			limit = min(limit, int64(float64(s.ProducerEntries())*allowed/used.Producers))
		}
	}
	return limit
}

// limitProducers enforces producerLimit. It evicts producers from the shards that this node leads and that
// exceed their share of the limit; the other shards are left to their leaders. It evicts down to 90% of the share, so
// that eviction is not needed again at once.
func (s *Set) limitProducers() {
	limit := s.producerLimit()
	if limit <= 0 || s.ProducerEntries() <= limit || !s.awaitClock() {
		return
	}
	shards := s.shards.Load()
	var sizes []int64
	for _, local := range shards.All {
		sizes = append(sizes, local.ProducerEntries())
	}
	share := fairShare(sizes, limit)
	for _, local := range shards.All {
		if local.Status().Serving && local.ProducerEntries() > share && !s.tasks.Stopped() {
			s.evictProducers(local, int(share-share/10))
		}
	}
}

// fairShare returns the largest share <= limit for which the sum of min(size, share) is <= limit. It sorts sizes.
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

// evictProducers reduces a shard's producer state to about keep producer-partition pairs.
func (s *Set) evictProducers(from *shard.Shard, keep int) {
	deadline := s.peers.Deadline(evictionTimeout)
	asked, ok := from.ProducerImages()
	if !ok {
		return
	}
	images, ok := background.AwaitUntil(s.tasks, asked, deadline)
	if !ok {
		return
	}
	latest := int64(math.MaxInt64)
	if s.o.AdaptProducerLimit {
		latest = s.AgreedWall().Add(-recentProducerAge).UnixMilli()
		due := func(m partition.ProducersImage) bool { return m.IdleSince(latest - evictionSlack.Milliseconds()) }
		if !slices.ContainsFunc(images, due) {
			return
		}
	}
	var cutoff int64
	s.host.Tasks.Compute("evict-producers", 32*int(from.ProducerEntries()), func() {
		cutoff, ok = partition.EvictionCutoff(images, keep)
	})
	if ok {
		background.AwaitUntil(s.tasks, from.EvictProducers(min(cutoff, latest)), deadline)
	}
}
