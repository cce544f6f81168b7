package shard

import (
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
func (s *Shard) ExpireProducers(expiration int64) {
	ask(s, func(r *replica) (proposed bool) {
		if r.dead || !r.serving {
			return false
		}
		return r.expireProducers(r.o.deletionTime(r.host.Clock.Wall().UnixMilli()), expiration)
	})
}

// expireProducers proposes an expiry only if it removes a producer. The entry wakes a quiesced shard, and has every
// partition with producers written to the next checkpoint.
func (r *replica) expireProducers(wall, expiration int64) (proposed bool) {
	for p := range r.partitions.all {
		if p.ownProducers() > 0 && p.log.Producers().IdleSince(wall-expiration) {
			(&request{kind: kindExpire, value: expiration}).handle(r)
			return true
		}
	}
	return false
}

// forgetProducers applies an expiry or an eviction to all partitions.
func (r *replica) forgetProducers(rec *record, wall int64) {
	for p := range r.partitions.all {
		table := p.log.Producers()
		if p.ownProducers() == 0 {
			continue
		}
		if fork := p.admission.producers; fork != nil {
			fork.Shrink() // otherwise the leader's fork would keep the producers removed below
		}
		if rec.kind == kindExpire {
			table.Expire(wall, rec.value)
			r.partitions.touch(p)
		} else if n := table.Evict(int64(rec.number)); n > 0 {
			r.o.Metrics.Evicted.Add(int64(n))
			r.partitions.touch(p)
		}
	}
}
