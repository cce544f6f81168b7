package hosted

import (
	"iter"

	"millrace/internal/base/ordered"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
)

// directory is the immutable map of a shard's partitions that is published to readers.
type directory = ordered.Map[partition.ID, *Place]

// Place is a partition as readers see it: its log and its counters.
type Place struct {
	Log *partition.Log
	// Traffic is updated by the handlers that produce and fetch for clients.
	Traffic *Traffic
	// Passage is the partition's migration state.
	entry.Passage
	// Home is the number of the migration that brought the partition into this shard, or 0 if it was created in it.
	Home uint64
	// Unrepairable is set if the log has holes, and every other replica has reported all of them too.
	Unrepairable bool
	// SealedAt is when this replica applied the seal of the partition. It is zero if the seal came with a checkpoint or
	// a snapshot.
	SealedAt host.Instant
	// base is the epoch base: leader epoch = base + term.
	base int32
	// sealing is set if this replica leads and has proposed to seal the partition.
	sealing bool
}

// Lives reports whether the partition accepts requests in this shard.
func (p *Place) Lives() bool { return !p.sealing && p.AcceptsRequests() }

// Comes reports whether the partition is migrating into this shard, so that its local offsets are not authoritative.
func (p *Place) Comes() bool { return p.Arriving() }

// LeaderEpoch is Kafka's leader epoch of the partition in a term of its shard.
func (p *Place) LeaderEpoch(term uint64) int32 { return leaderEpoch(p.base, term) }

func leaderEpoch(base int32, term uint64) int32 { return int32(int64(base) + int64(term)) }

// Held returns a partition that this replica hosts, as leader or follower. A follower's log may lag behind the
// leader's.
func (h *Handle) Held(p partition.ID) (*Place, bool) { return h.places.Load().Get(p) }

// Places returns all hosted partitions, in a deterministic order.
func (h *Handle) Places() iter.Seq2[partition.ID, *Place] { return h.places.Load().All }

// PeekHeld is Held without a scheduling point of the simulator.
func (h *Handle) PeekHeld(p partition.ID) (*Place, bool) { return h.places.Peek().Get(p) }

// PlacesVersion identifies one published version of a shard's places. It is comparable.
type PlacesVersion struct{ places *directory }

// PlacesVersion returns the version that Held and Places read now.
func (h *Handle) PlacesVersion() PlacesVersion { return PlacesVersion{h.places.Load()} }

// updatePlace updates the directory entry that readers will see for a partition.
func (s *Partitions) updatePlace(p *hostedPartition) {
	previous, _ := s.directory.Get(p.id)
	current := &Place{
		Log: p.log, Traffic: previous.Traffic, Passage: p.Migration, Home: p.Home, base: p.Base, sealing: p.sealing,
		Unrepairable: p.onlyUnrepairable, SealedAt: p.sealedAt,
	}
	s.directory = s.directory.Set(p.id, current)
	if p.Migration.Stage == entry.Open && !p.sealing {
		s.migrating = s.migrating.Delete(p.id)
	} else {
		s.migrating = s.migrating.Set(p.id, current)
	}
	s.unpublished = true
}

// PublishPlaces makes the current directory of partitions visible to readers, and wakes them if it has changed.
func (s *Partitions) PublishPlaces() {
	if !s.unpublished {
		return
	}
	s.unpublished = false
	all, migrating := s.directory, s.migrating
	s.handle.places.Store(&all)
	// Each store has its own wake-up: the simulator may compare a fetch session with a full scan between the two.
	s.o.Changes.Wake()
	if migrating != *s.handle.migrating.Load() {
		s.handle.migrating.Store(&migrating)
		s.o.Changes.Wake()
	}
}
