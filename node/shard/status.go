package shard

import "millrace/node/host"

// Status is an immutable snapshot of a shard's state.
type Status struct {
	// Deposed is when this replica last stopped leading, 0 if it never did.
	Deposed host.Instant
	Term    uint64
	// Leader is the replica number of the leader, 0 when none is known.
	Leader uint64
	// LeaderNode is the leader's node, -1 when none is known.
	LeaderNode int32
	// Serving is set if this replica leads and has applied the first entry of its term, so that it may serve requests.
	Serving bool
	// InSync lists the nodes of the ISR in ascending order, including this one. It is nil on a follower.
	InSync []int32
	// Quiet is set if the shard is idle and needs no ticks.
	Quiet bool
	// AwaitsBucket is set on a leader whose commits have recently waited for uploads and downloads.
	AwaitsBucket bool
	// Cause is why this replica has permanently stopped participating, and Reason describes that for an operator.
	Cause  Cause
	Reason string
	// Uncompared is set if the replica has known no leader since its restart, so that it may be from another history.
	Uncompared bool
	// DivergedPeers lists, on a leader, the members from another history.
	DivergedPeers []DivergedPeer
	// Fence is the number passed to Shard.PromiseFence if Cause is Fenced, and otherwise 0.
	Fence uint64
	// Pair is zero without Options.Pair, except for DroppedTail.
	Pair PairStatus
	// Doubted lists, while there is no leader, the nodes whose votes are known to be marked by a dropped tail.
	Doubted []int32
	// Stopped is set if the shard's task has ended.
	Stopped bool
	// Applied, Commit and Last are the local applied, commit and last indexes of the Raft log. Like Matches, they are
	// as of the last tick or status change.
	Applied, Commit, Last uint64
	// LastTerm is the term of the last entry.
	LastTerm uint64
	// Matches has each member's progress, in the order of Shard.Members. It is nil on a follower.
	Matches []Match
	// Members is the newest membership that a power failure cannot revert, so a change appears later than in
	// Shard.Members. It is nil on a follower.
	Members []Member
}

// Match is a leader's view of one member's progress.
type Match struct {
	Replica uint64
	Node    int32
	// Match is the index up to which the member's log is durable and known to be the leader's.
	Match uint64
	// CaughtUp is when the member last had the leader's entire log, or 0 if not yet in this term. For the leader it is
	// the time of the status.
	CaughtUp host.Instant
	// LastContact is when the member's last valid message arrived. For the leader it is the time of the status.
	LastContact host.Instant
	// Behind is set if the leader's window no longer has the entries that the member needs, so that it needs a
	// snapshot.
	Behind bool
}

// publishStatus publishes the status and then wakes its watchers.
func (r *replica) publishStatus() {
	r.publishProgress()
	r.changes.Wake()
}

// publishProgress publishes the status without waking watchers. It is for frequent changes, such as of indexes.
func (r *replica) publishProgress() {
	s := &Status{
		Term: r.term, Leader: r.leader, LeaderNode: r.tracker.node(r.leader), Serving: r.serving, Quiet: r.quiesced,
		Stopped: r.stopped, Deposed: r.deposed, AwaitsBucket: r.ticks < r.replicator.routing.awaitsBucketUntil,
		Applied: r.applied, Commit: max(r.window.hard.Commit, r.applied), Last: r.window.last(),
		Pair: r.pair.PairStatus,
	}
	s.LastTerm, _ = r.window.Term(s.Last)
	s.Uncompared, s.Doubted = r.uncompared, r.doubtedVoters()
	r.fillRetirement(s)
	if r.leading {
		r.tracker.fillStatus(s, r.window.first, r.pipeline.durable, r.host.Clock.Now())
		s.DivergedPeers = r.divergedPeers()
	}
	r.status.Store(s)
}
