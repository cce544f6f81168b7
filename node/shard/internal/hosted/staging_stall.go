package hosted

import (
	"slices"

	"millrace/node/shard/internal/entry"
	"millrace/wal"
)

// This file suspends and resumes the staging of a partition; see staging.go.

// Supersede takes the data of an entry that another leader's entry has replaced. The next call of Stage discards its
// staged batches.
func (s *Partitions) Supersede(data []byte) {
	s.staging.superseded = append(s.staging.superseded, data)
}

// replace discards the staged batches of superseded entries, and stalls their partitions until the replacing entry at
// index is applied.
func (a *shardStaging) replace(s *Partitions, index uint64) {
	for _, data := range a.superseded {
		s.forEachRecord(data, func(p *hostedPartition, rec *entry.Record) {
			p.log.ClearStaged()
			p.staging.last = min(p.staging.last, index)
			a.stall(p, index)
		})
	}
	clear(a.superseded)
	a.superseded = a.superseded[:0]
	a.replayed = min(a.replayed, index)
}

// stall suspends the staging of a partition until the entry at index is applied.
func (a *shardStaging) stall(p *hostedPartition, index uint64) {
	if p.staging.stalledUntil == 0 {
		a.stalled = append(a.stalled, p)
	}
	p.staging.stalledUntil = max(p.staging.stalledUntil, index)
}

// resumeStaging stages the pending batches of partitions that are no longer stalled.
func (s *Partitions) resumeStaging() {
	if len(s.staging.stalled) == 0 {
		return
	}
	list, applied := s.staging.stalled, s.replica.State().Applied
	s.staging.stalled = nil
	for _, p := range list {
		switch {
		case p.dropped:
		case p.staging.stalledUntil > applied:
			s.staging.stalled = append(s.staging.stalled, p)
		default:
			p.staging.stalledUntil = 0
			s.captureIfAwaited(p)
			s.restage(p)
		}
	}
}

// restage stages a partition's batches from the unapplied entries, in order, until one stalls the partition again.
func (s *Partitions) restage(p *hostedPartition) {
	for e := range s.unapplied {
		if !p.staging.large || p.staging.stalledUntil != 0 {
			return
		}
		if entry.HasRecords(&e) {
			s.restageEntry(p, &e)
		}
	}
}

// restageEntry is restage for one entry.
func (s *Partitions) restageEntry(p *hostedPartition, e *wal.Entry) {
	bytes := payloadCursor{parts: slices.Clone(e.Payload.Parts)}
	reader, err := entry.Read(e.Data)
	var rec entry.Record
	for more := err == nil; more && p.staging.stalledUntil == 0; {
		if more, err = reader.Next(&rec); err != nil || !more {
			return
		}
		var b []byte
		if rec.HasPayload() {
			if b, err = bytes.take(rec.Bytes); err != nil { // a recovered entry has no payload in memory
				s.staging.stall(p, e.Index)
				return
			}
		}
		if rec.Partition != p.id || rec.Kind == entry.KindHistory {
			continue
		}
		if !rec.HasPayload() {
			s.staging.stall(p, e.Index)
			return
		}
		s.stageBatch(p, &rec, b, e.Index)
	}
}
