package shard

import (
	"time"

	"millrace/internal/base/level"
	"millrace/internal/base/limits"
	"millrace/node/host"
	"millrace/partition"
)

// Producers returns the applied state of a partition's idempotent producers, or nil if it is not hosted. The future may
// never complete if the shard stops, so wait with a deadline.
func (s *Shard) Producers(id partition.ID) *host.Future[[]partition.ProducerState] {
	response, _ := ask(s, func(r *replica) []partition.ProducerState {
		if p := r.partitions.byID[id]; p != nil {
			return p.log.Producers().List()
		}
		return nil
	})
	return response
}

// ProducersAmong is Producers for a sorted list of producer ids.
func (s *Shard) ProducersAmong(id partition.ID, producers []int64) *host.Future[[]partition.ProducerState] {
	response, _ := ask(s, func(r *replica) []partition.ProducerState {
		if p := r.partitions.byID[id]; p != nil {
			return p.log.Producers().Among(producers)
		}
		return nil
	})
	return response
}

// ProducerEntries is the number of producer-partition pairs that this replica remembers.
func (s *Shard) ProducerEntries() int64 { return s.producerEntries.Load() }

// countProducers brings ProducerEntries and the StateBudget up to date with a partition.
func (s *partitions) countProducers(p *hostedPartition) {
	s.chargeState(p)
	n := p.ownProducers()
	if n != p.producers {
		s.producerEntries.Add(int64(n - p.producers))
		p.producers = n
	}
}

// ProducerImages returns the producers of all partitions, for partition.EvictionCutoff. false means that the shard has
// stopped.
func (s *Shard) ProducerImages() (*host.Future[[]partition.ProducersImage], bool) {
	return ask(s, func(r *replica) (images []partition.ProducersImage) {
		for p := range r.partitions.all {
			if p.ownProducers() > 0 {
				images = append(images, p.log.Producers().Image())
			}
		}
		return images
	})
}

// EvictProducers makes all replicas discard the producers without an open transaction that have been idle since cutoff,
// in milliseconds since 1970. The cluster must have feature level 6.
func (s *Shard) EvictProducers(cutoff int64) *Pending {
	return s.request(&request{kind: kindEvict, number: uint64(cutoff)})
}

// ExpireProducers makes a serving leader propose to discard the producers that have been idle for expiration
// milliseconds, if there are any.
func (s *Shard) ExpireProducers(expiration int64) { s.inbox.Post(expireProducersEvent(expiration)) }

type expireProducersEvent int64

// handle proposes an entry only if it removes a producer. The entry wakes a quiesced shard, and has every partition
// with producers written to the next checkpoint.
func (e expireProducersEvent) handle(r *replica) {
	if r.dead || !r.serving {
		return
	}
	expiration, wall := int64(e), r.host.Clock.Wall().UnixMilli()
	if r.anyProducers((*partition.Producers).IdleSince, r.o.deletionTime(wall)-expiration) {
		(&request{kind: kindExpire, value: expiration}).handle(r)
	}
	r.expireFutureProducers(wall, expiration)
}

// anyProducers reports whether the table of any partition matches a cutoff.
func (r *replica) anyProducers(matches func(table *partition.Producers, cutoff int64) bool, cutoff int64) bool {
	for p := range r.partitions.all {
		if p.ownProducers() > 0 && matches(p.log.Producers(), cutoff) {
			return true
		}
	}
	return false
}

// futureProducers finds the idle producers that a clock which was ahead has dated. A write replaces its producer's
// date. So one that is dated after all of a leader's entries in some period has been idle for that period, whichever
// clock is wrong.
type futureProducers struct {
	// since is the start of the period, and latestWall the highest entry time in it.
	since      host.Instant
	latestWall int64
}

// futureMargin leaves producers to the ordinary expiry if they are dated only slightly ahead.
const futureMargin = time.Hour

func (f *futureProducers) cutoff() int64 { return f.latestWall + futureMargin.Milliseconds() }

// expireFutureProducers ends a period of futureProducers once this leader has had all its partitions for expiration
// milliseconds of it.
func (r *replica) expireFutureProducers(wall, expiration int64) {
	f, now := &r.admitter.future, r.host.Clock.Now()
	since := max(f.since, r.admitter.elected)
	for p := range r.partitions.all {
		since = max(since, p.settledAt)
	}
	if now.Sub(since).Milliseconds() < expiration {
		return
	}
	f.latestWall = max(f.latestWall, wall)
	cutoff := f.cutoff()
	*f = futureProducers{since: now, latestWall: wall}
	if r.anyProducers((*partition.Producers).DatedAfter, cutoff) {
		(&request{kind: kindEvictFuture, number: uint64(cutoff)}).handle(r)
	}
}

// minKeptExpired is how many expired producers each partition remembers even if the broker has too many of them.
const minKeptExpired = 64

// keepExpired returns record.keepExpired for a new record. The leader decides, so that all replicas keep the same ones.
func (a *admitter) keepExpired(kind uint8) uint16 {
	discards := kind == kindExpire || kind == kindEvict || kind == kindEvictFuture
	if !discards || a.o.level() < level.Thirteen {
		return 0
	}
	limit := limits.ExpiredProducers.On(a.host)
	if a.o.State.tooManyExpired() {
		limit = min(limit, minKeptExpired)
	}
	return uint16(limit)
}

// forgetProducers applies an expiry or an eviction to all partitions.
func (r *replica) forgetProducers(rec *record, wall int64) {
	for p := range r.partitions.all {
		if !p.ownsProducers() {
			continue
		}
		table := p.log.Producers()
		before := table.Image()
		if table.Len() > 0 {
			r.discardProducers(p, rec, wall)
		}
		if rec.keepExpired > 0 && table.RememberDiscarded(before, int(rec.keepExpired)) {
			r.partitions.touch(p)
		}
	}
}

// discardProducers removes the producers of a partition that are due under an expire or evict record.
func (r *replica) discardProducers(p *hostedPartition, rec *record, wall int64) {
	table := p.log.Producers()
	if fork := p.admission.producers; fork != nil {
		fork.Shrink() // otherwise the leader's fork would keep the producers removed below
	}
	switch rec.kind {
	case kindExpire:
		r.noteExpired(p, wall-rec.value)
		table.Expire(wall, rec.value)
		r.partitions.touch(p)
	case kindEvictFuture:
		table.EvictAfter(int64(rec.number))
		r.partitions.touch(p)
	case kindEvict:
		r.noteExpired(p, int64(rec.number))
		if n := table.Evict(int64(rec.number)); n > 0 {
			r.o.Metrics.Evicted.Add(int64(n))
			r.partitions.touch(p)
		}
	}
}
