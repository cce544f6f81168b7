package shard

// participation is a replica's part in its Raft group. It only advances.
type participation uint8

const (
	// participating: the replica votes, appends and acknowledges.
	participating participation = iota
	// retiring: it has stopped that, but a crash would undo the decision, so Status does not show it.
	retiring
	// retired: its state record makes the decision permanent.
	retired
)

// Cause is why a replica has permanently stopped participating in its shard.
type Cause uint8

const (
	// NotRetired is the cause of a replica that participates.
	NotRetired Cause = iota
	// LostEntries means that its disk has lost entries that it had acknowledged.
	LostEntries
	// Diverged means that it is from another history. Its records must not be served.
	Diverged
	// Fenced means that it has promised to obey the fence Status.Fence.
	Fenced
)

// Retired reports whether the replica has stopped participating, and will not resume after a restart.
func (s *Status) Retired() bool { return s.Cause != NotRetired }

// participates reports whether the replica may vote, append and acknowledge.
func (r *raftState) participates() bool { return !r.dead && r.state == participating }

// cause classifies the stored reason.
func (s shardState) cause() Cause {
	switch {
	case s.retired == "":
		return NotRetired
	case s.fence != 0:
		return Fenced
	case isDiverged(s.retired):
		return Diverged
	}
	return LostEntries
}

// startFrom adopts the state record with which the replica starts.
func (r *replica) startFrom(record shardState) {
	r.record = record
	if record.cause() != NotRetired {
		r.state = retired
	}
}

// fillRetirement adds a durable retirement to a status. If a fence were reported earlier, a crash could bring the
// replica back as a voter after the catalog has relied on its promise.
func (r *replica) fillRetirement(s *Status) {
	if r.state == retired {
		s.Cause, s.Reason, s.Fence = r.record.cause(), r.record.retired, r.record.fence
	}
}
