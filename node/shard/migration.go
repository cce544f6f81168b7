package shard

import (
	"encoding/binary"
	"fmt"
	"iter"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/sections"
	"millrace/node/host"
	"millrace/partition"
	"millrace/partition/batch"
)

// Stage is the progress of a partition's migration into or out of a shard.
type Stage uint8

// The stages of a migration.
const (
	// Open partitions are owned by this shard.
	Open Stage = iota
	// Expected partitions are owned by this shard and are about to move; compaction keeps their tombstones.
	Expected
	// Sealed partitions accept no more appends. The catalog has decided, or will decide, their owner.
	Sealed
	// Incoming partitions are owned by another shard and are being copied.
	Incoming
	// Arrived partitions have everything up to the seal, except for holes that this replica is still filling.
	Arrived
)

// Passage is the migration state of a partition. Entries of a move with another number are ignored.
type Passage struct {
	Stage Stage
	// Number identifies the current move or, in stage Open, the most recent one.
	Number uint64
}

// partitionMeta is a partition's replicated state in a shard, apart from its log.
type partitionMeta struct {
	// base is the epoch base: leader epoch = base + term.
	base int32
	// home is the number of the move that brought the partition into this shard, or 0 if it was created in it. It is
	// part of the directory name.
	home      uint64
	migration Passage
}

// hasMigration reports whether the partition has taken part in a migration, finished or not.
func (s partitionMeta) hasMigration() bool { return s.home != 0 || s.migration != Passage{} }

// outgoing reports whether the partition is migrating out of this shard.
func (p Passage) outgoing() bool { return p.Stage == Expected || p.Stage == Sealed }

// incoming reports whether the partition is migrating into this shard.
func (p Passage) incoming() bool { return p.Stage == Incoming || p.Stage == Arrived }

// acceptsRequests reports whether the stage allows client requests.
func (p Passage) acceptsRequests() bool { return p.Stage == Open || p.Stage == Expected }

// after returns the migration state after applying rec, or false if rec must be ignored. A leave record yields the zero
// state.
func (p Passage) after(rec *record) (Passage, bool) {
	otherMove := rec.number < p.Number || (p.Stage != Open && rec.number != p.Number)
	if otherMove {
		// Move numbers only grow, and a partition takes part in one move at a time. A delayed record of an earlier
		// move must not release or drop a partition that a later one has sealed.
		return p, false
	}
	begins := p.Stage == Open && rec.number > p.Number
	switch rec.kind {
	case kindExpect:
		return Passage{Expected, rec.number}, begins
	case kindSeal:
		return Passage{Sealed, rec.number}, begins || p.Stage == Expected
	case kindRelease:
		return Passage{Open, rec.number}, p.outgoing()
	case kindSettle:
		return Passage{Open, rec.number}, p.Stage == Arrived
	case kindLeave:
		return Passage{}, p.Stage != Open
	}
	return p, false
}

// prepared returns the migration state after a prepare record.
func prepared(rec *record) Passage {
	if rec.last {
		return Passage{Arrived, rec.number}
	}
	return Passage{Incoming, rec.number}
}

// Seal describes a partition that is sealed or about to be.
type Seal struct {
	Passage
	// Manifest is the partition's state without its batches. LeaderEpoch is the highest epoch that clients may have
	// seen.
	Manifest    partition.Manifest
	LeaderEpoch int32
}

// CreatePartition creates an empty partition whose leader epoch is base + term. An existing partition is left
// unchanged.
func (s *Shard) CreatePartition(p partition.ID, base int32) *Pending {
	if base == 0 { // use the equivalent encoding that older releases can read
		return s.Adopt(p, -1)
	}
	return s.request(&request{kind: kindAdopt, partition: p, value: int64(base), isEpochBase: true})
}

// Empty reports whether the shard has no partitions, both in memory and in its durable checkpoint. The second result is
// false if the shard has stopped.
func (s *Shard) Empty() (*host.Future[bool], bool) {
	return ask(s, func(r *replica) bool {
		return !r.dead && len(r.partitions.byID) == 0 && !r.partitions.unsaved() && r.capturing == 0
	})
}

// Abandon drops this replica's partitions without replicating that. Call it only when the shard is no longer needed. It
// does not wait.
func (s *Shard) Abandon() {
	ask(s, func(r *replica) struct{} {
		if !r.dead {
			for p := range r.partitions.all {
				r.partitions.drop(p)
				r.noteHoles(p)
			}
			r.publishApplied()
		}
		return struct{}{}
	})
}

// Expect starts a migration out of this shard. From then on compaction keeps the partition's tombstones and transaction
// markers, and the destination's replicas may fetch its files. If rollFrom > 0, an active segment of at least that many
// bytes is rolled first.
func (s *Shard) Expect(p partition.ID, number uint64, rollFrom int64) *Pending {
	return s.request(&request{kind: kindExpect, partition: p, number: number, value: rollFrom})
}

// Seal stops writes to a migrating partition in this shard. Requests are rejected as soon as the seal is admitted,
// before it commits.
func (s *Shard) Seal(p partition.ID, number uint64) *Pending {
	return s.requestMigration(kindSeal, p, number)
}

// Release cancels a migration out of this shard: an Expected or Sealed partition becomes Open again.
func (s *Shard) Release(p partition.ID, number uint64) *Pending {
	return s.requestMigration(kindRelease, p, number)
}

// Leave drops a partition from the source of a completed migration, or from the destination of a cancelled one.
func (s *Shard) Leave(p partition.ID, number uint64) *Pending {
	return s.requestMigration(kindLeave, p, number)
}

// Settle opens a partition that has arrived. Its leader epoch is base + term.
func (s *Shard) Settle(p partition.ID, number uint64, base int32) *Pending {
	return s.request(&request{kind: kindSettle, partition: p, number: number, value: int64(base)})
}

// Prepare creates or updates an incoming partition from the source's manifest. Each replica then fetches the records
// itself. last marks the manifest taken after the seal, which includes the queues.
func (s *Shard) Prepare(m *partition.Manifest, number uint64, last bool) *Pending {
	return s.PrepareInTerm(m, number, 0, last)
}

// Copy appends batches with offsets in [start, end) unchanged to an incoming partition. Batches that do not continue
// its log are ignored. The shard retains hold until it is done with the bytes.
func (s *Shard) Copy(p partition.ID, number uint64, start, end int64, batches []byte, hold *host.Buffer) *Pending {
	if hold != nil {
		hold.Retain()
	}
	b := batch.Info{Bytes: batches,
		BaseOffset: start}
	return s.request(&request{kind: kindCopy, partition: p, number: number, batch: b, value: end, hold: hold})
}

func (s *Shard) requestMigration(kind uint8, p partition.ID, number uint64) *Pending {
	return s.request(&request{kind: kind, partition: p, number: number})
}

// Sealing returns a partition's migration state and manifest, in any stage, or the zero Seal if it is not hosted. false
// means that the shard has stopped.
func (s *Shard) Sealing(id partition.ID) (*host.Future[Seal], bool) {
	return ask(s, func(r *replica) Seal {
		p := r.partitions.byID[id]
		if r.dead || p == nil {
			return Seal{}
		}
		described := r.describe(p)
		return described.WithState()
	})
}

// Migrating returns the partitions that are migrating into or out of the shard, in a deterministic order.
func (s *Shard) Migrating() iter.Seq2[partition.ID, *Place] { return s.migrating.Load().All }

// acceptsRequests reports whether the partition accepts client requests in this shard.
func (p *hostedPartition) acceptsRequests() bool { return !p.sealing && p.migration.acceptsRequests() }

// beginSeal makes a partition reject requests from the moment that its seal is admitted. It checks neither the stage
// nor the move number, because entries that are not applied yet may change both.
func (s *partitions) beginSeal(id partition.ID) {
	s.sealsInFlight++
	if p := s.byID[id]; p != nil && !p.sealing {
		p.sealing = true
		s.updatePlace(p)
	}
}

// endSeals records that n seals were applied, ignored or rejected by Raft. After the last one in flight, the stage
// alone decides whether a partition accepts requests.
func (s *partitions) endSeals(n int) {
	if s.sealsInFlight == 0 { // the seals were admitted in another term, or by another replica
		return
	}
	s.sealsInFlight -= n
	if s.sealsInFlight == 0 {
		s.cancelSeals()
	}
}

// cancelSeals undoes beginSeal for all partitions, when no seal is in flight or leadership is lost.
func (s *partitions) cancelSeals() {
	s.sealsInFlight = 0
	for id := range s.migrating.All {
		if p := s.byID[id]; p != nil && p.sealing {
			p.sealing = false
			s.updatePlace(p)
		}
	}
}

// applyMigration applies a migration record with its payload, and updates the tracking of incomplete partitions.
func (r *replica) applyMigration(e *raftpb.Entry, wall int64, rec *record, bytes *payloadCursor) error {
	var b []byte
	if rec.hasPayload() {
		var err error
		if b, err = bytes.take(rec.bytes); err != nil {
			return err
		}
	}
	previous := r.partitions.byID[rec.partition]
	if err := r.partitions.applyMigration(rec, b, wall); err != nil {
		return err
	}
	if rec.kind == kindSeal {
		r.partitions.endSeals(1)
	}
	current := r.partitions.byID[rec.partition]
	switch {
	case current == nil && previous != nil:
		r.partitions.frees(e.GetIndex())
		r.noteHoles(previous)
	case current != nil && rec.kind != kindCopy:
		if rec.kind == kindSettle && current.migration.Stage == Open {
			current.settledAt = r.host.Clock.Now()
		}
		if current.migration.Stage != Sealed {
			current.sealedAt = 0
		} else if current.sealedAt == 0 {
			current.sealedAt = r.host.Clock.Now()
			r.partitions.updatePlace(current)
		}
		r.noteHoles(current)
	}
	return nil
}

// applyMigration applies a migration record to the replicated state. It is deterministic.
func (s *partitions) applyMigration(rec *record, b []byte, wall int64) error {
	p := s.byID[rec.partition]
	switch rec.kind {
	case kindPrepare:
		return s.prepare(rec, p)
	case kindState:
		return s.applyState(rec, new(Result))
	case kindCopy:
		if p == nil || p.migration != (Passage{Incoming, rec.number}) {
			return nil
		}
		return s.copy(p, b, wall)
	}
	if p == nil {
		return nil
	}
	to, applies := p.migration.after(rec)
	switch {
	case !applies:
		return nil
	case rec.kind == kindLeave:
		s.drop(p)
		return nil
	case rec.kind == kindSettle:
		p.base = int32(rec.value)
	}
	s.setStage(p, to)
	return nil
}

// setStage changes the stage of a partition. It leaves sealing to endSeals, because a seal may follow in the log.
func (s *partitions) setStage(p *hostedPartition, to Passage) {
	p.migration = to
	place, _ := s.directory.Get(p.id)
	place.Traffic.Limit.Set(0, 0)
	s.touch(p)
	s.updatePlace(p)
}

// prepare applies a prepare record: it creates or updates an incoming partition from the source shard's manifest. An
// existing partition is left unchanged if it is not Incoming in the same move, or if its log start or end would
// decrease.
func (s *partitions) prepare(rec *record, p *hostedPartition) error {
	m, err := partition.DecodeManifest(rec.command)
	if err != nil {
		return err
	}
	if m.ID != rec.partition {
		return fmt.Errorf("%w: the manifest of %v for %v", errMalformed, m.ID, rec.partition)
	}
	to := prepared(rec)
	switch {
	case p == nil:
		log, err := partition.Install(s.o.Partitions, s.leftovers(m.ID, rec.number), m)
		if err != nil {
			return err
		}
		p = &hostedPartition{id: m.ID, log: log, home: rec.number, migration: to}
		s.add(p)
		s.touch(p)
		s.queues.set(p.id, m.Queues)
		return nil
	case p.migration != Passage{Incoming, rec.number} || m.End < p.log.End() || m.LogStart < p.log.View().LogStart:
		return nil // a stale or repeated prepare
	}
	if err := p.log.Install(m, true); err != nil {
		return err
	}
	if m.HasState() {
		s.queues.set(p.id, m.Queues)
	}
	s.setStage(p, to)
	return nil
}

// copy appends migrated batches unchanged. It skips those that the log already has, and stops at a gap.
func (s *partitions) copy(p *hostedPartition, b []byte, wall int64) error {
	s.touch(p)
	for len(b) > 0 {
		h, err := batch.Parse(b)
		if err != nil {
			return err
		}
		if h.Size() > len(b) {
			return fmt.Errorf("%w: truncated batch of %d bytes", errMalformed, h.Size())
		}
		if h.BaseOffset > p.log.End() {
			return nil
		}
		if h.BaseOffset == p.log.End() { // earlier batches are already present; see pendingSnapshot.apply
			if err := p.log.Import(b[:h.Size()], 0, 0, false, wall); err != nil {
				return err
			}
		}
		b = b[h.Size():]
	}
	return nil
}

// putMigration appends the encoding of a partition's home and migration state to b.
func putMigration(b []byte, home uint64, p Passage) []byte {
	b = binary.AppendUvarint(b, home)
	b = append(b, byte(p.Stage))
	return binary.AppendUvarint(b, p.Number)
}

func takeMigration(f *sections.Fields) (home uint64, p Passage) {
	home = f.Unsigned()
	p.Stage = Stage(f.Byte())
	if p.Stage > Arrived {
		f.Fail()
	}
	p.Number = f.Unsigned()
	return home, p
}
