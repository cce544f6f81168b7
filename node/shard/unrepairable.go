package shard

import (
	"encoding/binary"
	"fmt"
	"slices"

	"millrace/internal/base/sections"
	"millrace/node/internal/holes"
	"millrace/partition"
	"millrace/wal"
)

// A hole that every replica has does not make a partition incomplete: waiting cannot fill it, and no other replica
// would serve the partition better (decision 92).

// stateUnrepairable is the key of the state record that lists those holes. Without it, a replica that restarts while
// another is down would stay out of the ISR of all partitions of the shard.
const stateUnrepairable = "unrepairable"

// SetUnrepairable replaces the offsets of a log that every replica has reported as missing. It needs feature level 11.
func (s *Shard) SetUnrepairable(log *partition.Log, offsets holes.Set) {
	s.inbox.Post(unrepairableEvent{log, offsets})
}

type unrepairableEvent struct {
	log     *partition.Log
	offsets holes.Set
}

func (e unrepairableEvent) handle(r *replica) {
	p := r.partitions.byID[e.log.ID()]
	if r.dead || p == nil || p.log != e.log || slices.Equal(p.unrepairable, e.offsets) {
		return
	}
	p.unrepairable, r.partitions.unrepairableChanged = e.offsets, true
	r.noteHoles(p)
}

// Complete reports whether the local log has every record that any replica is known to have.
func (p *Place) Complete() bool { return p.Log.Whole() || p.Unrepairable }

// CanRepair reports whether another replica may have the records that a local partition lacks.
func (s *Shard) CanRepair(id partition.ID) bool {
	place, held := s.places.Peek().Get(id)
	return len(s.members) > 1 && !(held && place.Unrepairable)
}

// awaitsRepair reports whether the log lacks records that another replica may have.
func (p *hostedPartition) awaitsRepair() bool {
	if p.log.Whole() {
		return false
	}
	return len(p.unrepairable) == 0 || !p.unrepairable.Covers(p.log.View().Holes())
}

// updateUnrepairable updates Place.Unrepairable, and discards the list of offsets once the log has no hole.
func (s *partitions) updateUnrepairable(p *hostedPartition) {
	if len(p.unrepairable) > 0 && (p.dropped || p.log.Whole()) {
		p.unrepairable, s.unrepairableChanged = nil, true
	}
	only := len(p.unrepairable) > 0 && !p.awaitsRepair()
	if only != p.onlyUnrepairable && !p.dropped {
		p.onlyUnrepairable, s.unrepairableChanged = only, true
		s.updatePlace(p)
	}
}

// saveUnrepairable publishes and stores the changes of a turn. Nothing waits for the write, since the replicas repeat
// their reports.
func (r *replica) saveUnrepairable() {
	if !r.partitions.unrepairableChanged || r.dead {
		return
	}
	r.partitions.unrepairableChanged = false
	r.publishPlaces()
	var b []byte
	for p := range r.partitions.all {
		if len(p.unrepairable) > 0 {
			b = binary.AppendVarint(append(b, p.id.Topic[:]...), int64(p.id.Index))
			b = p.unrepairable.AppendTo(binary.AppendUvarint(b, p.home))
		}
	}
	r.wal.Submit(wal.Append{Shard: r.id, State: []wal.State{{Key: stateUnrepairable, Value: b}}})
}

// openUnrepairable gives the opened partitions the offsets that saveUnrepairable has stored.
func (s *partitions) openUnrepairable(state []wal.State) error {
	f := sections.Fields{Left: findState(state, stateUnrepairable)}
	for len(f.Left) > 0 {
		id := partition.ID{Topic: f.ID(), Index: f.Int32()}
		home, offsets := f.Unsigned(), holes.Read(&f)
		if f.Bad {
			return fmt.Errorf("record %q is corrupt", stateUnrepairable)
		}
		if p := s.byID[id]; p != nil && p.home == home {
			p.unrepairable = offsets
		}
	}
	return nil
}
