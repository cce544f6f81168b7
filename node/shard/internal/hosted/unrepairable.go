package hosted

import (
	"encoding/binary"
	"fmt"
	"slices"

	"millrace/internal/base/sections"
	"millrace/node/internal/holes"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/wal"
)

// A hole is a range of offsets that a replica lacks. One that every replica has does not make a partition incomplete:
// waiting cannot fill it, and no other replica would serve the partition better (decision 92).

// stateUnrepairable is the key of the state record that lists those holes. Without it, a replica that restarts while
// another is down would stay out of the ISR of all partitions of the shard.
const stateUnrepairable = "unrepairable"

// SetUnrepairable replaces the offsets of a log that every replica has reported as missing.
func (h *Handle) SetUnrepairable(log *partition.Log, offsets holes.Set) {
	h.inbox.Post(unrepairableEvent{log, offsets}.handle)
}

type unrepairableEvent struct {
	log     *partition.Log
	offsets holes.Set
}

func (e unrepairableEvent) handle(s *Partitions) {
	p := s.byID[e.log.ID()]
	if s.failed() || p == nil || p.log != e.log || slices.Equal(p.unrepairable, e.offsets) {
		return
	}
	p.unrepairable, s.unrepairableChanged = e.offsets, true
	s.noteHoles(p)
}

// Complete reports whether the local log has every record that any replica is known to have.
func (p *Place) Complete() bool { return p.Log.Whole() || p.Unrepairable }

// awaitsRepair reports whether the log lacks records that another replica may have.
func (p *hostedPartition) awaitsRepair() bool {
	if p.log.Whole() {
		return false
	}
	return len(p.unrepairable) == 0 || !p.unrepairable.Covers(p.log.View().Holes())
}

// updateUnrepairable updates Place.Unrepairable, and discards the partition's unrepairable offsets once the log has no
// hole.
func (s *Partitions) updateUnrepairable(p *hostedPartition) {
	if len(p.unrepairable) > 0 && (p.dropped || p.log.Whole()) {
		p.unrepairable, s.unrepairableChanged = nil, true
	}
	only := len(p.unrepairable) > 0 && !p.awaitsRepair()
	if only != p.onlyUnrepairable && !p.dropped {
		p.onlyUnrepairable, s.unrepairableChanged = only, true
		s.updatePlace(p)
	}
}

// TakeUnrepairable publishes the changes to the unrepairable holes, and returns the state record that stores them. It
// returns false if there are none. Nothing need wait for the write, since the replicas repeat their reports.
func (s *Partitions) TakeUnrepairable() (wal.State, bool) {
	if !s.unrepairableChanged || s.failed() {
		return wal.State{}, false
	}
	s.unrepairableChanged = false
	s.PublishPlaces()
	var b []byte
	for p := range s.all {
		if len(p.unrepairable) > 0 {
			b = binary.AppendVarint(append(b, p.id.Topic[:]...), int64(p.id.Index))
			b = p.unrepairable.AppendTo(binary.AppendUvarint(b, p.Home))
		}
	}
	return wal.State{Key: stateUnrepairable, Value: b}, true
}

// openUnrepairable gives the opened partitions the offsets in the state record of TakeUnrepairable.
func (s *Partitions) openUnrepairable(state []wal.State) error {
	f := sections.Fields{Left: entry.FindState(state, stateUnrepairable)}
	for len(f.Left) > 0 {
		id := partition.ID{Topic: f.ID(), Index: f.Int32()}
		home, offsets := f.Unsigned(), holes.Read(&f)
		if f.Bad {
			return fmt.Errorf("record %q is corrupt", stateUnrepairable)
		}
		if p := s.byID[id]; p != nil && p.Home == home {
			p.unrepairable = offsets
		}
	}
	return nil
}
