package shard

import (
	"millrace/node/host"
	"millrace/partition"
)

// What a shard has to do with filling: it counts its partitions that are not whole, says what they lack, and takes what
// the fillers bring.

// countHoles looks at all partitions.
func (r *replica) countHoles() {
	for p := range r.partitions.all {
		r.noteHoles(p)
	}
}

// noteHoles looks at one partition that has changed.
func (r *replica) noteHoles(p *hostedPartition) {
	was := r.partitions.missing
	if r.partitions.look(p) {
		r.fills(was)
		if p.missing && r.node != nil {
			r.wake(nil) // a leader yields, and hears of it, at ticks
		}
	}
	if !p.gone && !p.log.Whole() && r.o.Fill != nil {
		r.o.Fill(r.Shard, p.id)
	}
}

// yieldLead moves the leadership away while partitions here are not whole and another replica has everything. It runs at
// ticks.
func (r *replica) yieldLead() {
	if r.partitions.missing > 0 && r.serving && !r.transferring && r.ticks%electionTicks == 0 {
		transfer(-1).handle(r)
	}
}

// Lack describes the missing records of a partition. The receiver must call Release, even if nothing is missing.
type Lack struct {
	// Log is nil when the partition is not here.
	Log *partition.Log
	// Whole says that nothing is missing; Wanted are the ranges that no fill waits to close.
	Whole   bool
	Wanted  []partition.OffsetRange
	Damaged []*partition.Damage
}

// Release lets go of the damaged files: until then they are not deleted.
func (l Lack) Release() {
	for _, d := range l.Damaged {
		d.Release()
	}
}

// Lacks asks what a partition lacks. false says that the shard has stopped.
func (s *Shard) Lacks(id partition.ID) (*host.Future[Lack], bool) {
	return ask(s, func(r *replica) Lack {
		p := r.partitions.byID[id]
		if r.dead || p == nil {
			return Lack{}
		}
		r.noteComplete(p)
		return Lack{Log: p.log, Whole: p.log.Whole(), Wanted: p.log.Wanted(), Damaged: p.log.Damaged()}
	})
}

// noteComplete is noteHoles without asking to be filled.
func (r *replica) noteComplete(p *hostedPartition) {
	if p.missing && p.log.Whole() {
		r.noteHoles(p)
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
