package shard

import (
	"cmp"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

// A leader quiesces its shard after quiesceAfter idle ticks, or from quiesceEarlyAfter on if its followers have responded
// since it became idle. Each tick costs four messages, so these ticks are most of the cost of an occasional write.
const (
	quiesceAfter      = 6
	quiesceEarlyAfter = 2
)

// Signals are one-byte message contexts that this package handles itself, not Raft.
const (
	// signalQuiesce in a heartbeat: the shard is idle, all replicas have the log up to the commit index, and no
	// heartbeats follow.
	signalQuiesce = 1
	// signalQuiesceBehind is signalQuiesce while a suspected replica lacks entries, or the receiver is believed to have
	// incomplete partitions. A receiver that has none responds with signalComplete.
	signalQuiesceBehind = 2
	// signalWake in a heartbeat response: the sender needs heartbeats from the leader.
	signalWake = 3
	// signalComplete in a heartbeat response: all partitions of the replica are complete now.
	signalComplete = 4
	// signalIncomplete in an append or heartbeat response: the sender has incomplete partitions.
	signalIncomplete = 5
	// signalDownloadFailed in a heartbeat response: the sender needs its appends again, with their payloads.
	signalDownloadFailed = 6

	// The signals of divergence.go come with a summary of the sender's log.

	// signalCompare in a heartbeat response: the sender drops the leader's messages until it has its summary.
	signalCompare = 7
	// signalSummary in a heartbeat is the response.
	signalSummary = 8
	// signalDiverged is signalSummary from a leader that has proved the receiver to be from another history.
	signalDiverged = 9
	// signalRetired in a heartbeat response: the sender has retired for that reason.
	signalRetired = 10

	// signalNoReaders in an append response: the sender needs no commit notices (commit_notices.go).
	signalNoReaders = 11
)

// idle reports whether this replica leads and has nothing to do. A leader without a reachable quorum is not idle: it
// must keep ticking until it steps down, because what it serves without consulting the others, such as group
// heartbeats, may meanwhile have a new coordinator.
func (r *replica) idle() bool {
	last := r.window.last()
	stableLeader := r.serving && !r.transferring && r.partitions.Incomplete() == 0
	writing := r.applied != last || len(r.pipeline.storing) > 0 || r.admitter.Waiting() > 0
	if !stableLeader || writing || r.reads.pending() || len(r.minISRWaiters) > 0 {
		return false
	}
	if r.tracker.unconfirmed.before != nil || r.releaseNeedsTicks() {
		return false
	}
	reached := 1
	for _, m := range r.tracker.peers {
		if m.suspected {
			continue
		}
		if m.match != last || m.unverified || r.ticks-m.contactTick > quiesceAfter {
			return false
		}
		if !m.Learner {
			reached++
		}
	}
	return reached >= r.tracker.majority()
}

// quiesce stops heartbeats and ticks once the leader has been idle for long enough, and reports whether it did.
func (r *replica) quiesce() bool {
	if !r.idle() {
		r.idleTicks = 0
		return false
	}
	r.idleTicks++
	if r.idleTicks < quiesceEarlyAfter {
		return false
	}
	if r.idleTicks < quiesceAfter && !r.followersRespondedWhileIdle() {
		return false
	}
	// A quiesced leader no longer checks its quorum, and may miss that it was deposed. It still cannot commit an entry
	// or confirm a read on its own: both need a majority's responses in its term.
	r.quiesced = true
	signal := byte(signalQuiesce)
	for _, m := range r.tracker.peers {
		if m.match != r.applied {
			signal = signalQuiesceBehind
		}
	}
	for _, m := range r.tracker.peers {
		switch {
		case m.suspected:
		case m.incomplete:
			r.signal(raftpb.MsgHeartbeat, m.Replica, r.term, signalQuiesceBehind)
		default:
			r.signal(raftpb.MsgHeartbeat, m.Replica, r.term, signal)
		}
	}
	r.publishProgress()
	return true
}

func (r *replica) followersRespondedWhileIdle() bool {
	for _, m := range r.tracker.peers {
		if !m.suspected && r.ticks-m.contactTick >= r.idleTicks {
			return false
		}
	}
	return true
}

// signal sends a heartbeat or heartbeat response that is meant for this package and hidden from Raft.
func (r *replica) signal(kind raftpb.MessageType, to, term uint64, what byte) {
	commit := r.applied
	m := &raftpb.Message{Type: kind.Enum(), To: &to, From: &r.o.Replica, Term: &term, Context: []byte{what}}
	if kind == raftpb.MsgHeartbeat {
		m.Commit = &commit
	}
	r.send(m)
}

// handleQuiesce processes the signal in a heartbeat or heartbeat response. A message without one wakes the replica,
// unless it is a successful append or heartbeat response to this leader. It returns true if Raft must not see the
// message.
func (r *replica) handleQuiesce(m *raftpb.Message) bool {
	own := len(m.GetContext()) == 1
	switch {
	case own && m.GetType() == raftpb.MsgHeartbeat:
		r.quiesceFollower(m)
		return true
	case own && m.GetType() == raftpb.MsgHeartbeatResp:
		if m.GetTerm() < r.term && m.GetContext()[0] == signalWake && r.tracker.lookup(m.GetFrom()).Learner {
			r.wake(m) // a learner that just started has an old term, and cannot wake the shard by campaigning
		}
		if m.GetTerm() != r.term {
			return true
		}
		switch what, from := m.GetContext()[0], r.tracker.lookup(m.GetFrom()); what {
		case signalComplete, signalIncomplete:
			r.setIncomplete(from, what == signalIncomplete)
		case signalDownloadFailed:
			r.replicator.routeFailed(from, errDownloadFailed)
		default:
			r.wake(m)
		}
		return true
	case r.leading && m.GetTerm() == r.term && !m.GetReject() &&
		(m.GetType() == raftpb.MsgHeartbeatResp || m.GetType() == raftpb.MsgAppResp):
		return false // ordinary responses to this leader must not wake it
	}
	r.wake(m)
	return false
}

// setIncomplete records what a peer reports of its partitions. Reports can be lost, or overtake each other on different
// streams. So a change wakes the leader, which checks its belief when it quiesces again.
func (r *replica) setIncomplete(peer *peerState, incomplete bool) {
	if peer.incomplete == incomplete {
		return
	}
	peer.incomplete = incomplete
	r.wake(nil)
	r.updateISR()
}

// quiesceFollower obeys the leader's quiesce signal if term and leader match, the local log ends at the signal's commit
// index, and no received entries or reads are pending. Otherwise it responds with signalWake.
func (r *replica) quiesceFollower(m *raftpb.Message) {
	plain := &raftpb.Message{Type: raftpb.MsgHeartbeat.Enum(), To: m.To, From: m.From, Term: m.Term, Commit: m.Commit}
	_ = r.node.Step(plain)
	known := m.GetTerm() == r.term && m.GetFrom() == r.leader && r.window.last() == m.GetCommit() && len(r.stash) == 0
	if !known || r.reads.pending() {
		r.signal(raftpb.MsgHeartbeatResp, m.GetFrom(), m.GetTerm(), signalWake)
		return
	}
	// Without ticks there is no election timeout. The follower still learns of the leader's failure, from the node's
	// failure detector (suspectEvent).
	r.quiesced = true
	if m.GetContext()[0] == signalQuiesce {
		r.replicatedIndex = m.GetCommit()
	} else if r.partitions.Incomplete() == 0 {
		r.signal(raftpb.MsgHeartbeatResp, m.GetFrom(), m.GetTerm(), signalComplete)
	}
	r.publishProgress()
}

// reportCompleteness notifies the leader when the number of incomplete partitions changes to or from zero, which
// decides ISR membership. previous is the number before the change. It does nothing if this replica leads or knows no
// leader.
func (r *replica) reportCompleteness(previous int) {
	missing := r.partitions.Incomplete() > 0
	if (previous > 0) == missing || r.leading || r.leader == raft.None {
		return
	}
	what := byte(signalComplete)
	if missing {
		what = signalIncomplete
	}
	r.signal(raftpb.MsgHeartbeatResp, r.leader, r.term, what)
}

// wake resumes ticking on a quiesced replica. m is the message that caused it, or nil. Unless m came from the leader, a
// follower also wakes the leader, because it now expects heartbeats. A retired or fenced replica, or a shard's only
// one, stays quiesced.
func (r *replica) wake(m *raftpb.Message) {
	r.idleTicks = 0
	if !r.quiesced || r.alone() || r.state != participating {
		return
	}
	r.quiesced = false
	r.publishProgress() // before the node's ticker wakes, which reads Quiet
	cmp.Or(r.o.Resumed, r.changes).Wake()
	if !r.leading && r.leader != raft.None && (m == nil || m.GetFrom() != r.leader) {
		r.signal(raftpb.MsgHeartbeatResp, r.leader, r.term, signalWake)
	}
}
