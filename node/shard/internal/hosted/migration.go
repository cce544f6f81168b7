package hosted

import (
	"iter"

	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
)

// Seal describes a partition that is sealed or about to be.
type Seal struct {
	entry.Passage
	// Manifest is the partition's state without its batches. LeaderEpoch is the highest epoch that clients may have
	// seen.
	Manifest    partition.Manifest
	LeaderEpoch int32
}

// CreatePartition creates an empty partition whose leader epoch is base + term. An existing partition is left
// unchanged.
func (h *Handle) CreatePartition(p partition.ID, base int32) *Pending {
	if base == 0 { // the stored form of this base
		return h.Adopt(p, -1)
	}
	return h.request(&Request{kind: entry.KindAdopt, partition: p, value: int64(base), isEpochBase: true})
}

// Abandon drops this replica's partitions without replicating that. Call it only when the shard is no longer needed. It
// does not wait.
func (h *Handle) Abandon() {
	ask(h, func(s *Partitions) struct{} {
		if !s.failed() {
			for p := range s.all {
				s.drop(p)
				s.noteHoles(p)
			}
			s.Publish()
		}
		return struct{}{}
	})
}

// Expect starts a migration out of this shard. From then on compaction keeps the partition's tombstones and transaction
// markers, and the destination's replicas may fetch its files. If rollFrom > 0, an active segment of at least that many
// bytes is rolled first.
func (h *Handle) Expect(p partition.ID, number uint64, rollFrom int64) *Pending {
	return h.request(&Request{kind: entry.KindExpect, partition: p, number: number, value: rollFrom})
}

// Seal stops writes to a migrating partition in this shard. Requests are rejected as soon as the seal record is
// admitted, before it commits.
func (h *Handle) Seal(p partition.ID, number uint64) *Pending {
	return h.requestMigration(entry.KindSeal, p, number)
}

// Release cancels a migration out of this shard: an Expected or Sealed partition becomes Open again.
func (h *Handle) Release(p partition.ID, number uint64) *Pending {
	return h.requestMigration(entry.KindRelease, p, number)
}

// Leave drops a partition from the source of a completed migration, or from the destination of a cancelled one.
func (h *Handle) Leave(p partition.ID, number uint64) *Pending {
	return h.requestMigration(entry.KindLeave, p, number)
}

// Settle opens a partition that has arrived. Its leader epoch is base + term.
func (h *Handle) Settle(p partition.ID, number uint64, base int32) *Pending {
	return h.request(&Request{kind: entry.KindSettle, partition: p, number: number, value: int64(base)})
}

// Prepare creates or updates an incoming partition from the source's manifest. Each replica then fetches the records
// itself. last is set for the manifest that was taken after the source had sealed the partition, which includes the
// queues.
func (h *Handle) Prepare(m *partition.Manifest, number uint64, last bool) *Pending {
	return h.PrepareInTerm(m, number, 0, last)
}

// Copy appends batches with offsets in [start, end) unchanged to an incoming partition. Batches that do not continue
// its log are ignored. The shard retains hold until it is done with the bytes.
func (h *Handle) Copy(p partition.ID, number uint64, start, end int64, batches []byte, hold *host.Buffer) *Pending {
	if hold != nil {
		hold.Retain()
	}
	b := batch.Info{Bytes: batches,
		BaseOffset: start}
	return h.request(&Request{kind: entry.KindCopy, partition: p, number: number, batch: b, value: end, hold: hold})
}

func (h *Handle) requestMigration(kind uint8, p partition.ID, number uint64) *Pending {
	return h.request(&Request{kind: kind, partition: p, number: number})
}

// Sealing returns a partition's migration state and manifest, in any stage, or the zero Seal if it is not hosted. false
// means that the shard has stopped.
func (h *Handle) Sealing(id partition.ID) (*host.Future[Seal], bool) {
	return ask(h, func(s *Partitions) Seal {
		p := s.byID[id]
		if s.failed() || p == nil {
			return Seal{}
		}
		described := s.describe(p)
		return described.WithState()
	})
}

// Migrating returns the partitions that are migrating into or out of the shard, in a deterministic order.
func (h *Handle) Migrating() iter.Seq2[partition.ID, *Place] { return h.migrating.Load().All }

// Abandon drops those of some partitions that are hosted, without replicating that.
func (s *Partitions) Abandon(ids []partition.ID) {
	for _, id := range ids {
		if p := s.byID[id]; p != nil {
			s.drop(p)
			s.noteHoles(p)
		}
	}
	s.Publish()
}
