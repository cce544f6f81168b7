package hosted

import (
	"millrace/node/host"
	"millrace/node/internal/holes"
	"millrace/partition"
)

// This file is the shard's side of repair. It tracks incomplete partitions and reports their missing ranges. Package
// store fetches the records.

// FindHoles counts the incomplete partitions and requests their repair, after a start or a snapshot.
func (s *Partitions) FindHoles() {
	for p := range s.all {
		s.noteHoles(p)
	}
}

// Incomplete returns the number of partitions that lack records which another replica may have, excluding those that
// are migrating in.
func (s *Partitions) Incomplete() int { return s.incomplete }

// recheckComplete rechecks whether a partition is complete, and tells the replica of a change.
func (s *Partitions) recheckComplete(p *hostedPartition) {
	previous := s.incomplete
	if s.updateIncomplete(p) {
		s.replica.IncompleteChanged(previous)
	}
}

// noteHoles calls recheckComplete, and requests a repair if records are missing.
func (s *Partitions) noteHoles(p *hostedPartition) {
	s.recheckComplete(p)
	if !p.dropped && !p.log.Whole() {
		s.replica.RequestRepair(p.id)
	}
}

// Lack describes the missing records of a partition. The caller of Handle.Lacks must call Release, even if nothing is
// missing.
type Lack struct {
	// Log is nil if this replica does not host the partition.
	Log *partition.Log
	// Whole is set if nothing is missing. Wanted lists the missing offset ranges that have not been fetched yet.
	Whole   bool
	Wanted  []partition.OffsetRange
	Damaged []*partition.Damage
	// Unrepairable has the offsets that every replica lacks, as last passed to Handle.SetUnrepairable.
	Unrepairable holes.Set
	// FirstEnd is the log end when the partition was added to this replica, or when the node started.
	FirstEnd int64
}

// Release drops the references that keep the corrupt segment files from being deleted.
func (l Lack) Release() {
	for _, d := range l.Damaged {
		d.Release()
	}
}

// Lacks returns the missing ranges and corrupt segments of a partition. false means that the shard has stopped.
func (h *Handle) Lacks(id partition.ID) (*host.Future[Lack], bool) {
	return ask(h, func(s *Partitions) Lack {
		p := s.byID[id]
		if s.failed() || p == nil {
			return Lack{}
		}
		s.noteComplete(p)
		return Lack{
			Log: p.log, Whole: p.log.Whole(), Wanted: p.log.Wanted(), Damaged: p.log.Damaged(), FirstEnd: p.firstEnd,
			Unrepairable: p.unrepairable,
		}
	})
}

// noteComplete records that an incomplete partition has become complete, if it has. It never requests a repair.
func (s *Partitions) noteComplete(p *hostedPartition) {
	if len(p.unrepairable) > 0 || (p.incomplete && p.log.Whole()) {
		s.recheckComplete(p)
	}
}

// MarkDamaged reports a segment as corrupt: it is no longer read, and its partition is repaired.
func (h *Handle) MarkDamaged(id partition.ID, base, generation int64) {
	h.inbox.Post(corruptSegment{id, base, generation}.handle)
}

// corruptSegment is the event of MarkDamaged.
type corruptSegment struct {
	id               partition.ID
	base, generation int64
}

func (f corruptSegment) handle(s *Partitions) {
	p := s.byID[f.id]
	if s.failed() || p == nil || !p.log.MarkDamaged(f.base, f.generation) {
		return
	}
	s.change(p)
	s.noteHoles(p)
}

// updateIncomplete updates p.incomplete and the count of incomplete partitions. It reports whether they changed.
func (s *Partitions) updateIncomplete(p *hostedPartition) bool {
	s.updateUnrepairable(p)
	missing := !p.dropped && !p.Migration.Arriving() && p.awaitsRepair()
	if missing == p.incomplete {
		return false
	}
	p.incomplete = missing
	if missing {
		s.incomplete++
	} else {
		s.incomplete--
	}
	return true
}
