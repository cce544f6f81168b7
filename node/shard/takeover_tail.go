package shard

import "millrace/wal"

// The catalog takes both replicas of a pair to have every committed entry. One whose WAL has dropped its last writes
// may not, and would make the intact one truncate them. So it claims no grant until it has caught up (decision 91).
// Likewise, it is no proof for the rescue of a larger shard from half of its replicas.

// HalfMayContinue reports whether a recovered replica participates in a shard of partitions with an even number of
// replicas. It is for wal.Options.MarksDroppedTail.
func HalfMayContinue(s wal.RecoveredShard) bool {
	state := stateOf(s)
	return s.ID != 0 && len(state.members)%2 == 0 && state.cause() == NotRetired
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
	if !p.DroppedTail || p.clearingTail || !r.participates() {
		return
	}
	// Among more than two replicas, a candidate's log counts only once it has won.
	authoritative := r.o.Pair != nil || r.accepted == leaderTerm{r.leader, r.term}
	caughtUp := p.peerLog.known && authoritative && r.appliedDurable() >= p.peerLog.last
	if !caughtUp && !r.serving {
		return
	}
	p.clearingTail = true
	if !r.wal.Submit(wal.Append{
		Shard: r.id, State: []wal.State{{Key: wal.DroppedTailKey}},
		Done: func(err error) { r.inbox.Post(tailClearedEvent{err}) },
	}) {
		r.fail(wal.ErrClosed)
	}
}

// tailClearedEvent reports that the mark is deleted, and so that an earlier snapshot is durable too.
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
