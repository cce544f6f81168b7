package shard

import (
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition"
)

// Outgoing describes a partition in the source shard of a migration. Capturing it encodes nothing.
type Outgoing struct {
	// Seal has a manifest without producers and queues, which are in State.
	Seal
	State partition.StateImage
	// Term is the shard's term. Unapplied is the size of the batches that would precede a seal, but are not in the log.
	Term      uint64
	Unapplied int64
	// SealedFor is the time since this replica applied the seal, or 0.
	SealedFor time.Duration
}

// WithState returns the seal with the state in its manifest.
func (o *Outgoing) WithState() Seal {
	seal := o.Seal
	seal.Manifest.Producers, seal.Manifest.Queues = o.State.Producers.Encode(nil), o.State.Queues
	return seal
}

// Describe returns some partitions in any stage, with the zero value for one that is not hosted. false means that the
// shard has stopped.
func (s *Shard) Describe(ids ...partition.ID) (*host.Future[[]Outgoing], bool) {
	return ask(s, func(r *replica) []Outgoing {
		all := make([]Outgoing, len(ids))
		if r.dead {
			return all
		}
		unapplied := r.unappliedBytes()
		for i, id := range ids {
			if p := r.partitions.byID[id]; p != nil {
				all[i] = r.describe(p)
				all[i].Unapplied = unapplied[id]
			}
		}
		return all
	})
}

// RollForMove is Roll for a partition in stage Expected. The result's Value is an Outgoing that ends exactly at the new
// segment, so that all its files can be hard-linked.
func (s *Shard) RollForMove(p partition.ID, number uint64) *Pending {
	return s.requestMigration(kindRoll, p, number)
}

func (r *replica) describe(p *hostedPartition) Outgoing {
	m, producers := p.log.ManifestImage()
	o := Outgoing{
		Passage: p.migration, Manifest: m, LeaderEpoch: leaderEpoch(p.base, r.term),
		State: partition.StateImage{Producers: producers, Queues: r.partitions.queues.of(p.id)},
		Term:  r.term,
	}
	if p.migration.Stage == Sealed && p.sealedAt != 0 {
		o.SealedFor = r.host.Clock.Now().Sub(p.sealedAt)
	}
	return o
}

func (r *replica) unappliedBytes() map[partition.ID]int64 {
	bytes := map[partition.ID]int64{}
	for _, q := range r.admitter.backlog {
		bytes[q.partition] += int64(len(q.batch.Bytes))
	}
	for index := r.applied + 1; index <= r.window.last(); index++ {
		for rec := range entryData(r.window.slot(index).entry.GetData()).records {
			bytes[rec.partition] += int64(rec.bytes)
		}
	}
	return bytes
}

// StateCounts summarizes the state of a partition, so that the mover can compare both ends of a transfer.
type StateCounts struct{ Producers, Queues, Ranges int }

// CountState returns the summary of an image.
func CountState(s *partition.StateImage) StateCounts {
	c := StateCounts{Producers: s.Producers.Len(), Queues: s.Queues.Len()}
	for _, q := range s.Queues.All {
		c.Ranges += q.Len()
	}
	return c
}

// PatchState applies a chunk of a partition.StateDiff to an incoming partition. The result's
// Value is the StateCounts afterwards. It fails in any other term, because another leader may have changed the state
// that the difference is based on.
func (s *Shard) PatchState(p partition.ID, number, term uint64, chunk []byte) *Pending {
	return s.request(&request{kind: kindState, partition: p, number: number, term: term, command: chunk})
}

// PrepareInTerm is Prepare, but fails in any other term. A manifest without state keeps the partition's.
func (s *Shard) PrepareInTerm(m *partition.Manifest, number, term uint64, last bool) *Pending {
	return s.request(&request{
		kind: kindPrepare, partition: m.ID, number: number, term: term, last: last, command: m.Encode(nil),
	})
}

// applyState applies a state record.
func (s *partitions) applyState(rec *record, result *Result) error {
	*result = Result{Error: wire.ErrUnknownTopicOrPartition}
	p := s.byID[rec.partition]
	if p == nil || p.migration != (Passage{Incoming, rec.number}) {
		return nil
	}
	queues, applied, err := p.log.ApplyState(rec.command, s.queues.of(p.id))
	if !applied {
		return err
	}
	s.queues.set(p.id, queues)
	s.touch(p)
	*result = Result{Value: CountState(&partition.StateImage{Producers: p.log.Producers().Image(), Queues: queues})}
	return nil
}

// ownsProducers reports whether this shard may expire or evict a partition's producers. Until the partition has
// arrived, only its source does that, since the next difference assumes an unchanged table.
func (p *hostedPartition) ownsProducers() bool { return !p.dropped && p.migration.Stage != Incoming }

// ownProducers returns the number of producers that this shard may expire or evict.
func (p *hostedPartition) ownProducers() int {
	if !p.ownsProducers() {
		return 0
	}
	return p.log.Producers().Len()
}
