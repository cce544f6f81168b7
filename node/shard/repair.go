package shard

import (
	"millrace/node/host"
	"millrace/node/internal/holes"
	"millrace/partition"
)

// This file is the shard's side of repair. It tracks incomplete partitions and reports their missing ranges. Package
// store fetches the records.

// countHoles calls noteHoles for every partition.
func (r *replica) countHoles() {
	for p := range r.partitions.all {
		r.noteHoles(p)
	}
}

// recheckComplete rechecks whether a partition is complete, and informs the leader if that changes this replica's
// completeness.
func (r *replica) recheckComplete(p *hostedPartition) {
	previous := r.partitions.incomplete
	if r.partitions.updateIncomplete(p) {
		r.reportCompleteness(previous)
		if p.incomplete && r.node != nil {
			r.wake(nil) // ISR updates and leadership transfer need ticks
		}
	}
}

// noteHoles calls recheckComplete, and requests a repair if records are missing.
func (r *replica) noteHoles(p *hostedPartition) {
	r.recheckComplete(p)
	if !p.dropped && !p.log.Whole() && r.o.Fill != nil {
		r.o.Fill(r.Shard, p.id)
	}
}

// transferIfIncomplete tries, once per election timeout, to transfer leadership to an in-sync replica while local
// partitions are incomplete.
func (r *replica) transferIfIncomplete() {
	if r.partitions.incomplete > 0 && r.serving && !r.transferring && r.ticks%electionTicks == 0 {
		transferEvent(-1).handle(r)
	}
}

// Lack describes the missing records of a partition. The caller of Shard.Lacks must call Release, even if nothing is
// missing.
type Lack struct {
	// Log is nil if this replica does not host the partition.
	Log *partition.Log
	// Whole is set if nothing is missing. Wanted lists the missing offset ranges that have not been fetched yet.
	Whole   bool
	Wanted  []partition.OffsetRange
	Damaged []*partition.Damage
	// Unrepairable is the last argument of Shard.SetUnrepairable.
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
func (s *Shard) Lacks(id partition.ID) (*host.Future[Lack], bool) {
	return ask(s, func(r *replica) Lack {
		p := r.partitions.byID[id]
		if r.dead || p == nil {
			return Lack{}
		}
		r.noteComplete(p)
		return Lack{
			Log: p.log, Whole: p.log.Whole(), Wanted: p.log.Wanted(), Damaged: p.log.Damaged(), FirstEnd: p.firstEnd,
			Unrepairable: p.unrepairable,
		}
	})
}

// noteComplete records that an incomplete partition has become complete, if it has. It never requests a repair.
func (r *replica) noteComplete(p *hostedPartition) {
	if len(p.unrepairable) > 0 || (p.incomplete && p.log.Whole()) {
		r.recheckComplete(p)
	}
}

// MarkDamaged reports a segment as corrupt: it is no longer read, and its partition is repaired.
func (s *Shard) MarkDamaged(id partition.ID, base, generation int64) {
	s.inbox.Post(corruptSegment{id, base, generation})
}

// corruptSegment is the event of MarkDamaged.
type corruptSegment struct {
	id               partition.ID
	base, generation int64
}

func (f corruptSegment) handle(r *replica) {
	p := r.partitions.byID[f.id]
	if r.dead || p == nil || !p.log.MarkDamaged(f.base, f.generation) {
		return
	}
	r.partitions.change(p)
	r.noteHoles(p)
}
