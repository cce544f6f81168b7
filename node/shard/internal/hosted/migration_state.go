package hosted

import (
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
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
	// SealedFor is the time since this replica applied the partition's seal, or 0.
	SealedFor time.Duration
}

// WithState returns the Seal with the producers and queues in its manifest.
func (o *Outgoing) WithState() Seal {
	seal := o.Seal
	seal.Manifest.Producers, seal.Manifest.Queues = o.State.Producers.Encode(nil), o.State.Queues
	return seal
}

// Describe returns some partitions in any stage, with the zero value for one that is not hosted. false means that the
// shard has stopped.
func (h *Handle) Describe(ids ...partition.ID) (*host.Future[[]Outgoing], bool) {
	return ask(h, func(s *Partitions) []Outgoing {
		all := make([]Outgoing, len(ids))
		if s.failed() {
			return all
		}
		unapplied := s.unappliedBytes()
		for i, id := range ids {
			if p := s.byID[id]; p != nil {
				all[i] = s.describe(p)
				all[i].Unapplied = unapplied[id]
			}
		}
		return all
	})
}

// RollForMove is Roll for a partition in stage Expected. The result's Value is an Outgoing that ends exactly at the new
// segment, so that all its files can be hard-linked.
func (h *Handle) RollForMove(p partition.ID, number uint64) *Pending {
	return h.requestMigration(entry.KindRoll, p, number)
}

func (s *Partitions) describe(p *hostedPartition) Outgoing {
	m, producers := p.log.ManifestImage()
	term := s.replica.State().Term
	o := Outgoing{
		Passage: p.Migration, Manifest: m, LeaderEpoch: leaderEpoch(p.Base, term),
		State: partition.StateImage{Producers: producers, Queues: s.queues.of(p.id)},
		Term:  term,
	}
	if p.Migration.Stage == entry.Sealed && p.sealedAt != 0 {
		o.SealedFor = s.host.Clock.Now().Sub(p.sealedAt)
	}
	return o
}

// unappliedBytes returns the size of each partition's batches in the backlog and in unapplied entries.
func (s *Partitions) unappliedBytes() map[partition.ID]int64 {
	bytes := map[partition.ID]int64{}
	for _, q := range s.admitter.backlog {
		bytes[q.partition] += int64(len(q.batch.Bytes))
	}
	for e := range s.unapplied {
		for rec := range entry.Data(e.Data).Records {
			bytes[rec.Partition] += int64(rec.Bytes)
		}
	}
	return bytes
}

// StateCounts summarizes the state of a partition, so that a reassignment can compare its source and its destination.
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
// that the partition.StateDiff is based on.
func (h *Handle) PatchState(p partition.ID, number, term uint64, chunk []byte) *Pending {
	return h.request(&Request{kind: entry.KindState, partition: p, number: number, term: term, command: chunk})
}

// PrepareInTerm is Prepare, but fails in any other term. A manifest without state keeps the partition's.
func (h *Handle) PrepareInTerm(m *partition.Manifest, number, term uint64, last bool) *Pending {
	return h.request(&Request{
		kind: entry.KindPrepare, partition: m.ID, number: number, term: term, last: last, command: m.Encode(nil),
	})
}

// applyState applies the record of PatchState.
func (s *Partitions) applyState(rec *entry.Record, result *Result) error {
	*result = Result{Error: wire.ErrUnknownTopicOrPartition}
	p := s.byID[rec.Partition]
	if p == nil || p.Migration != (entry.Passage{Stage: entry.Incoming, Number: rec.Number}) {
		return nil
	}
	queues, applied, err := p.log.ApplyState(rec.Body, s.queues.of(p.id))
	if !applied {
		return err
	}
	s.queues.set(p.id, queues)
	s.touch(p)
	*result = Result{Value: CountState(&partition.StateImage{Producers: p.log.Producers().Image(), Queues: queues})}
	return nil
}

// ownsProducers reports whether this shard may expire or evict a partition's producers. Until the partition has
// arrived, only its source does that, since the next partition.StateDiff assumes an unchanged producer table.
func (p *hostedPartition) ownsProducers() bool {
	return !p.dropped && p.Migration.Stage != entry.Incoming
}

// ownProducers returns the number of producers that this shard may expire or evict.
func (p *hostedPartition) ownProducers() int {
	if !p.ownsProducers() {
		return 0
	}
	return p.log.Producers().Len()
}
