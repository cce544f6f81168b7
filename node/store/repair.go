package store

import (
	"millrace/internal/api/adminapi"
	"millrace/internal/base/ordered"
	"millrace/node/host"
	"millrace/node/store/internal/peercall"
	"millrace/node/store/internal/repair"
	"millrace/partition"
)

// repairNode implements repair.Node.
type repairNode struct{ *Set }

func (s repairNode) Demoted(node int32) bool    { return s.demoted(node) }
func (s repairNode) RequestCheckpoint()         { s.checkpointer.request() }
func (s repairNode) RequestDeferredCheckpoint() { s.checkpointer.requestDeferred() }

func (s repairNode) CountFetched(id partition.ID, from int32, bytes int) {
	s.countFetched(id, from, bytes)
}

func newRepair(s *Set) (*repair.Filler, *repair.Scrubber, *repair.Keeper) {
	o := &repair.Options{
		Node: repairNode{s}, Self: s.o.Node, Host: s.host, Tasks: s.tasks, Peers: s.peers, Limited: s.limited,
		Metrics: s.numbers, Shards: s.shards, Space: s.space, Moves: s.Moves,
		CoalesceInterval: coalesceInterval, ProposalTimeout: proposalTimeout,
		Settings: s.o.Settings, FillRate: s.o.FillRate, CopyBytes: s.o.CopyBytes, LinkBytes: s.o.LinkBytes,
		ScrubRate: s.o.ScrubRate, ScrubEvery: s.o.ScrubEvery, PastDamage: s.o.PastDamage,
	}
	scrubber := repair.NewScrubber(o)
	return repair.NewFiller(o, scrubber), scrubber, repair.NewKeeper(o, s.formerTopic)
}

// serveFill serves a peer's repair or compaction call, unless the local replica's records may not be its shard's.
func (h handler) serveFill(kind uint8, request []byte) ([]host.Part, func(), error) {
	s := h.set
	w, err := peercall.DecodeSegmentRequest(request)
	if err != nil {
		return nil, nil, err
	}
	local, ok := s.shards.Load().Get(ordered.Int(w.Shard))
	if !ok {
		return peercall.FillResponse(peercall.FillNotHere), nil, nil
	}
	place, ok := local.Held(w.ID)
	if !ok || s.diverged(w.Shard) || mayHaveOtherHistory(local.Status()) {
		return peercall.FillResponse(peercall.FillNotHere), nil, nil
	}
	if kind == peercall.Settled {
		return s.Cleaner.ServeSettled(place.Log), nil, nil
	}
	return s.Filler.Serve(kind, &w, local, place.Log)
}

// Copy describes this node's replica of a partition in one shard. During a reassignment there may be two.
type Copy = adminapi.ReplicaCopy

// ReplicaIn returns this node's replica of a partition in a shard.
func (s *Set) ReplicaIn(shard uint64, id partition.ID) (Copy, bool) {
	place, ok := s.Moves.HeldIn(shard, id)
	if !ok {
		return Copy{}, false
	}
	v := place.Log.View()
	received, _ := s.Filler.Progress(shard, id)
	return Copy{Bytes: v.Bytes + received, Whole: v.Whole}, true
}

// CatchesUp reports whether a replica is copying records that were written during its move, which no throttle limits.
func (s *Set) CatchesUp(shard uint64, id partition.ID) bool {
	_, newRecords := s.Filler.Progress(shard, id)
	return newRecords
}

// ErrNoCopy means that this broker has no copy with the given id.
var ErrNoCopy = repair.ErrNoCopy
