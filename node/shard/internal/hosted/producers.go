package hosted

import (
	"time"

	"millrace/internal/base/limits"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
)

// Producers returns the applied state of a partition's idempotent producers, or nil if it is not hosted. The future may
// never complete if the shard stops, so wait with a deadline.
func (h *Handle) Producers(id partition.ID) *host.Future[[]partition.ProducerState] {
	response, _ := ask(h, func(s *Partitions) []partition.ProducerState {
		if p := s.byID[id]; p != nil {
			return p.log.Producers().List()
		}
		return nil
	})
	return response
}

// ProducersAmong is Producers for a sorted list of producer ids.
func (h *Handle) ProducersAmong(id partition.ID, producers []int64) *host.Future[[]partition.ProducerState] {
	response, _ := ask(h, func(s *Partitions) []partition.ProducerState {
		if p := s.byID[id]; p != nil {
			return p.log.Producers().Among(producers)
		}
		return nil
	})
	return response
}

// ProducerEntries is the number of producer-partition pairs that this replica remembers.
func (h *Handle) ProducerEntries() int64 { return h.producerEntries.Load() }

// countProducers brings ProducerEntries and the StateBudget up to date with a partition.
func (s *Partitions) countProducers(p *hostedPartition) {
	s.chargeState(p)
	n := p.ownProducers()
	if n != p.producers {
		s.handle.producerEntries.Add(int64(n - p.producers))
		p.producers = n
	}
}

// ProducerImages returns the producers of all partitions, for partition.EvictionCutoff. false means that the shard has
// stopped.
func (h *Handle) ProducerImages() (*host.Future[[]partition.ProducersImage], bool) {
	return ask(h, func(s *Partitions) (images []partition.ProducersImage) {
		for p := range s.all {
			if p.ownProducers() > 0 {
				images = append(images, p.log.Producers().Image())
			}
		}
		return images
	})
}

// EvictProducers makes all replicas discard the producers without an open transaction that have been idle since cutoff,
// in milliseconds since 1970.
func (h *Handle) EvictProducers(cutoff int64) *Pending {
	return h.request(&Request{kind: entry.KindEvict, number: uint64(cutoff)})
}

// ExpireProducers makes a serving leader propose to discard the producers that have been idle for expiration
// milliseconds, if there are any.
func (h *Handle) ExpireProducers(expiration int64) {
	h.inbox.Post(expireProducersEvent(expiration).handle)
}

type expireProducersEvent int64

// handle proposes an entry only if it removes a producer. The entry wakes a quiesced shard, and has every partition
// with producers written to the next checkpoint.
func (e expireProducersEvent) handle(s *Partitions) {
	if s.failed() || !s.serving() {
		return
	}
	expiration, wall := int64(e), s.host.Clock.Wall().UnixMilli()
	if s.anyProducers((*partition.Producers).IdleSince, s.o.deletionTime(wall)-expiration) {
		s.admitter.Enqueue(&Request{kind: entry.KindExpire, value: expiration})
	}
	s.expireFutureProducers(wall, expiration)
}

// anyProducers reports whether the producer table of any partition matches a cutoff.
func (s *Partitions) anyProducers(matches func(table *partition.Producers, cutoff int64) bool, cutoff int64) bool {
	for p := range s.all {
		if p.ownProducers() > 0 && matches(p.log.Producers(), cutoff) {
			return true
		}
	}
	return false
}

// futureProducers finds the idle producers whose last write has a time in the future, from a clock that was ahead. Each
// write replaces that time. So a producer whose time is after those of all entries that a leader has proposed in some
// period has been idle for that period, whichever clock is wrong.
type futureProducers struct {
	// since is the start of the period that is being observed, and latestWall the highest entry time in it.
	since      host.Instant
	latestWall int64
}

// futureMargin leaves producers to the ordinary expiry if the time of their last write is only slightly ahead.
const futureMargin = time.Hour

func (f *futureProducers) cutoff() int64 { return f.latestWall + futureMargin.Milliseconds() }

// expireFutureProducers proposes to discard the futureProducers and begins a new period, once this leader has had all
// its partitions for expiration milliseconds of the current one.
func (s *Partitions) expireFutureProducers(wall, expiration int64) {
	f, now := &s.admitter.future, s.host.Clock.Now()
	since := max(f.since, s.admitter.elected)
	for p := range s.all {
		since = max(since, p.settledAt)
	}
	if now.Sub(since).Milliseconds() < expiration {
		return
	}
	f.latestWall = max(f.latestWall, wall)
	cutoff := f.cutoff()
	*f = futureProducers{since: now, latestWall: wall}
	if s.anyProducers((*partition.Producers).DatedAfter, cutoff) {
		s.admitter.Enqueue(&Request{kind: entry.KindEvictFuture, number: uint64(cutoff)})
	}
}

// minKeptExpired is how many expired producers each partition remembers even if the broker has too many of them.
const minKeptExpired = 64

// keepExpired returns Record.KeepExpired for a new record. The leader decides, so that all replicas keep the same ones.
func (a *Admitter) keepExpired(kind uint8) uint16 {
	discards := kind == entry.KindExpire || kind == entry.KindEvict || kind == entry.KindEvictFuture
	if !discards {
		return 0
	}
	limit := limits.ExpiredProducers.On(a.host)
	if a.o.State.tooManyExpired() {
		limit = min(limit, minKeptExpired)
	}
	return uint16(limit)
}

// forgetProducers applies an expiry or an eviction of idle producers to all partitions.
func (s *Partitions) forgetProducers(rec *entry.Record, wall int64) {
	for p := range s.all {
		if !p.ownsProducers() {
			continue
		}
		table := p.log.Producers()
		before := table.Image()
		if table.Len() > 0 {
			s.discardProducers(p, rec, wall)
		}
		if rec.KeepExpired > 0 && table.RememberDiscarded(before, int(rec.KeepExpired)) {
			s.touch(p)
		}
	}
}

// discardProducers removes the producers of a partition that are due under an expire or evict record.
func (s *Partitions) discardProducers(p *hostedPartition, rec *entry.Record, wall int64) {
	table := p.log.Producers()
	if fork := p.admission.producers; fork != nil {
		fork.Shrink() // otherwise the leader's fork of the table, in admission, would keep the producers removed below
	}
	switch rec.Kind {
	case entry.KindExpire:
		s.noteExpired(p, wall-rec.Value)
		table.Expire(wall, rec.Value)
		s.touch(p)
	case entry.KindEvictFuture:
		table.EvictAfter(int64(rec.Number))
		s.touch(p)
	case entry.KindEvict:
		s.noteExpired(p, int64(rec.Number))
		if n := table.Evict(int64(rec.Number)); n > 0 {
			s.metrics.Evicted.Add(int64(n))
			s.touch(p)
		}
	}
}
