package shard

import (
	"millrace/node/shard/internal/entry"
	"millrace/wal"
)

// A replica whose WAL has dropped its last writes may lack entries that it has acknowledged, and would make an intact
// replica truncate them. Until it has caught up, it is therefore no evidence that an entry does not exist (decision
// 100): it claims no grant, proves nothing for a rescue, and its vote is marked (takeover_votes.go).

// MarkDroppedTails sets the options with which a WAL marks such replicas.
func MarkDroppedTails(o *wal.Options) {
	o.NarrowsDroppedTail = true
	o.MarksDroppedTail = func(s wal.RecoveredShard) bool {
		state := stateOf(s)
		return state.cause() == NotRetired && len(state.members) > 1
	}
}

// droppedTail is the state of a replica whose WAL has dropped its last writes, besides PairStatus.DroppedTail.
type droppedTail struct {
	// end is the latest end that the log may have had.
	end wal.LogEnd
	// clearing is set once the deletion of the state record wal.DroppedTailKey is submitted.
	clearing bool
}

// recoverDroppedTail reads the state record that marks a dropped tail, if the replica has one.
func (r *replica) recoverDroppedTail(state []wal.State) {
	if value := entry.FindState(state, wal.DroppedTailKey); value != nil {
		r.pair.DroppedTail, r.tail.end = true, wal.ParseDroppedTail(value)
	}
}

// doubt returns the end that a candidate's log must reach for this replica's vote to count fully. It is zero for a
// replica without a dropped tail.
func (r *replica) doubt() wal.LogEnd {
	if !r.pair.DroppedTail {
		return wal.LogEnd{}
	}
	return r.tail.end
}

// confirmation returns the number with which this replica asks a leader to confirm its leadership before it follows, or
// 0 if it need not. The dropped write may have been a vote or an acknowledgement for a later leader. Of two replicas,
// the other would know of that.
func (r *replica) confirmation() uint64 {
	if r.doubt() == (wal.LogEnd{}) || r.o.Pair != nil {
		return 0
	}
	return r.reads.nonce | 1
}

// peerLog is the end of the log that the accepted leader, or the other replica of two, has described to this process.
type peerLog struct {
	known        bool
	last, commit uint64
}

func (p *pair) notePeerLog(s *logSummary) { p.peerLog = peerLog{true, s.last, s.commit} }

// clearDroppedTail deletes the mark of a dropped tail once the peer can have no committed entry that this replica has
// lost. A leader has either the peer's vote or the grant. A follower needs the peer's whole log, and not only its
// commit index, because an acknowledgement of the previous process may yet commit the rest.
func (r *replica) clearDroppedTail() {
	p := &r.pair
	if !p.DroppedTail || r.tail.clearing || !r.participates() {
		return
	}
	// Among more than two replicas, a candidate's log counts only once it has won.
	authoritative := r.o.Pair != nil || r.accepted == leaderTerm{r.leader, r.term}
	caughtUp := p.peerLog.known && authoritative && r.appliedDurable() >= p.peerLog.last
	if !caughtUp && !r.serving {
		return
	}
	r.tail.clearing = true
	if !r.wal.Submit(wal.Append{
		Shard: r.id, State: []wal.State{{Key: wal.DroppedTailKey}},
		Done: func(err error) { r.inbox.Post(tailClearedEvent{err}) },
	}) {
		r.fail(wal.ErrClosed)
	}
}

// tailClearedEvent reports that the mark of a dropped tail is deleted, and so that an earlier snapshot is durable too.
type tailClearedEvent struct{ err error }

func (e tailClearedEvent) handle(r *replica) {
	if e.err != nil {
		r.fail(e.err)
		return
	}
	r.followGrant() // PeerAbsent and Complete may be from before the peer returned, and would cause a claim
	r.pair.DroppedTail = false
	r.publishStatus()
}
