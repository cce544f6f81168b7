package shard

import (
	"encoding/binary"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/legacytext"
	"millrace/internal/base/sections"
	"millrace/net/wire"
	"millrace/node/host"
)

// divergedCode is Status.Reason for a replica from another history. State records have it from level 10 on.
const divergedCode = "replica-diverged"

// isDiverged reports whether a replica has retired because it is from another history.
func isDiverged(retired string) bool {
	return retired == divergedCode || legacytext.IsDiverged(retired)
}

// A replica sends a leader at most one summary in compareEvery, or once it is retired, in remindEvery.
const (
	compareEvery = TickEvery / 2
	remindEvery  = time.Second
)

// logSummary is what two replicas compare.
type logSummary struct {
	last, commit uint64
	lineage      lineage
}

// differsAt reports whether two logs that both reach an index have provably different entries there. Equal ids at an index
// prove that all earlier entries are equal too.
func (s *logSummary) differsAt(index uint64, other *logSummary) bool {
	own, theirs := s.lineage.at(index), other.lineage.at(index)
	return own != 0 && theirs != 0 && own != theirs
}

// canLead reports whether a replica with this log may lead the other: it has all that the other knows to be committed, and
// Raft's comparison of terms is valid for the rest. A log that is merely outdated cannot lead either.
func (s *logSummary) canLead(other *logSummary) bool {
	return other.commit <= s.last && !s.differsAt(other.commit, other) && !s.repeatsTermOf(other)
}

// repeatsTermOf is lineage.repeatsTermOf for logs that no recovery separates. A voter can learn a recovered catalog's
// term without its log, and take that term back to the old quorum. The recovered log must still replace theirs.
func (s *logSummary) repeatsTermOf(other *logSummary) bool {
	separated := s.recoveredAfter(other) || other.recoveredAfter(s)
	return !separated && s.lineage.repeatsTermOf(other.lineage)
}

// recoveredAfter reports whether this log begins beyond the other's end, by the gap that ForceSoleVoter leaves.
func (s *logSummary) recoveredAfter(other *logSummary) bool {
	if len(s.lineage) == 0 {
		return false
	}
	oldest := s.lineage[0]
	return oldest.term > SurvivorGap && oldest.first > other.last+SurvivorGap/2
}

// contradicts reports whether the logs cannot be from the same history, whichever is newer.
func (s *logSummary) contradicts(other *logSummary) bool {
	return s.differsAt(min(s.commit, other.commit), other) || s.repeatsTermOf(other)
}

// entries encodes the summary as the entries of a message.
func (s *logSummary) entries() []*raftpb.Entry {
	b := binary.AppendUvarint(binary.AppendUvarint(nil, s.last), s.commit)
	return []*raftpb.Entry{{Data: s.lineage.appendTo(b)}}
}

// summaryIn decodes the summary of a message, or returns false if it has none or a malformed one.
func summaryIn(m *raftpb.Message) (*logSummary, bool) {
	if len(m.GetEntries()) != 1 {
		return nil, false
	}
	f := sections.Fields{Left: m.GetEntries()[0].GetData()}
	s := &logSummary{last: f.Unsigned(), commit: f.Unsigned(), lineage: readLineage(&f)}
	return s, f.Whole()
}

// summary describes the log as of the last call of ready.
func (r *replica) summary() *logSummary {
	return &logSummary{last: r.window.last(), commit: r.window.hard.Commit, lineage: r.lineage}
}

// comparison is a replica's state in the comparison of its log with those of leaders.
type comparison struct {
	// accepted is the only leader whose messages reach Raft. The log changes only through that leader, so one comparison holds
	// for the whole term.
	accepted leaderTerm
	// uncompared is set from a restart until the replica knows a leader.
	uncompared bool
	// summarySent is when a leader was last sent this replica's summary.
	summarySent host.Instant
}

type leaderTerm struct{ replica, term uint64 }

// divergence is what a replica knows of a peer's history.
type divergence struct {
	// check confirms the leadership after the peer has reported committed entries that this leader lacks.
	check *Pending
	// confirming confirms the leadership for a peer with a dropped tail, which has asked with the number askedWith.
	confirming *Pending
	askedWith  uint64
	// proven is set if the peer is from another history. fork is the index from which this leader's leaderships are not the peer's.
	proven bool
	fork   uint64
	// logged is set once a contradiction with the peer's vote request was logged.
	logged bool
}

// compareHistories returns the message that Raft may see in place of m, or nil. On the hot path it compares two numbers.
func (r *replica) compareHistories(from *peerState, m *raftpb.Message) *raftpb.Message {
	switch m.GetType() {
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap, raftpb.MsgTimeoutNow, raftpb.MsgReadIndexResp:
		return r.compareWithLeader(m)
	case raftpb.MsgVote, raftpb.MsgPreVote:
		return r.compareWithCandidate(from, m)
	case raftpb.MsgHeartbeatResp:
		if hasSignal(m, signalCompare, signalRetired) {
			r.compareWithFollower(from, m)
			return nil
		}
		if m.GetTerm() == r.term && len(m.GetContext()) != 1 { // Raft responds only to an accepted leader
			from.divergence.check, from.divergence.proven = nil, false
		}
	}
	return m
}

func hasSignal(m *raftpb.Message, signals ...byte) bool {
	return len(m.GetContext()) == 1 && slices.Contains(signals, m.GetContext()[0])
}

// compareWithCandidate makes Raft reject a candidate that cannot lead this replica. Within one history such a candidate
// never wins, so this costs no election.
func (r *replica) compareWithCandidate(from *peerState, m *raftpb.Message) *raftpb.Message {
	r.ready()
	theirs, ok := summaryIn(m)
	if !ok { // the candidate has no lineage
		theirs = &logSummary{last: m.GetIndex()}
	}
	if r.o.Pair != nil {
		r.pair.notePeerLog(theirs)
	}
	own := r.summary()
	if len(r.lineage) == 0 || theirs.canLead(own) {
		if m.GetType() == raftpb.MsgVote && m.GetTerm() > r.term {
			r.accepted = leaderTerm{m.GetFrom(), m.GetTerm()} // which saves the winner a round trip
			r.pair.notePeerLog(theirs)
		}
		return m
	}
	if own.contradicts(theirs) && !from.divergence.logged {
		from.divergence.logged = true
		r.host.Log.Warn("replicas are from different histories, and do not vote for each other: start the shard's other brokers",
			"shard", r.id, "node", from.Node)
	}
	// Raft rejects a candidate with an empty log, and handles the term as usual.
	return &raftpb.Message{Type: m.Type, To: m.To, From: m.From, Term: m.Term, Context: m.Context}
}

// compareWithLeader withholds the messages of a leader until its summary shows that it can lead this replica.
func (r *replica) compareWithLeader(m *raftpb.Message) *raftpb.Message {
	sender, hasSummary := leaderTerm{m.GetFrom(), m.GetTerm()}, hasSignal(m, signalSummary, signalDiverged)
	if sender == r.accepted && !hasSummary {
		return m
	}
	r.ready()
	switch {
	case r.dead:
		return nil
	case m.GetTerm() < r.term: // Raft only tells the sender that it is deposed
	case sender == r.accepted || (len(r.lineage) == 0 && !r.pair.DroppedTail):
		r.accepted = sender
	case !hasSummary || (r.confirmation() != 0 && m.GetIndex() != r.confirmation()):
		r.sendSummary(m, signalCompare, compareEvery)
		return nil
	default:
		theirs, ok := summaryIn(m)
		if !ok {
			return nil
		}
		if !theirs.canLead(r.summary()) {
			if hasSignal(m, signalDiverged) {
				r.retireDiverged()
			}
			return nil
		}
		r.accepted = sender
		r.pair.notePeerLog(theirs)
	}
	if hasSummary { // the response to a heartbeat makes the leader repeat the appends that were dropped
		heartbeat := raftpb.MsgHeartbeat.Enum()
		return &raftpb.Message{Type: heartbeat, To: m.To, From: m.From, Term: m.Term, Commit: m.Commit}
	}
	return m
}

// sendSummary responds to a leader's message with this replica's summary, unless one was sent within the interval.
func (r *replica) sendSummary(m *raftpb.Message, signal byte, interval time.Duration) {
	now := r.host.Clock.Now()
	if r.summarySent != 0 && now.Sub(r.summarySent) < interval {
		return
	}
	r.summarySent = now
	r.send(&raftpb.Message{
		Type: raftpb.MsgHeartbeatResp.Enum(), To: m.From, From: m.To, Term: m.Term, Context: []byte{signal},
		Index: new(r.confirmation()), Entries: r.summary().entries(),
	})
}

// compareWithFollower responds to a follower's summary with this leader's.
//
// A deposed leader also lacks committed entries. So the follower has diverged only if a majority confirms this leadership
// after the follower's report: within one history, that majority would know a later term.
func (r *replica) compareWithFollower(from *peerState, m *raftpb.Message) {
	r.ready()
	theirs, ok := summaryIn(m)
	if !ok || !r.leading || m.GetTerm() != r.term {
		return
	}
	r.wake(m)
	own, d := r.summary(), &from.divergence
	d.fork = own.lineage.forkFrom(theirs.lineage)
	switch {
	case hasSignal(m, signalRetired):
		d.proven = true
		return
	case m.GetIndex() != 0 && !r.confirmedFor(d, m.GetIndex()):
		return
	case own.canLead(theirs):
		d.check, d.proven = nil, false
	case d.check == nil:
		d.check = r.confirmLeadership()
	default:
		result, done := d.check.Try()
		d.proven = done && result.Error == wire.ErrNone
	}
	signal := byte(signalSummary)
	if d.proven {
		signal = signalDiverged
	}
	// The commit index is that of any heartbeat, so that a follower which has lost entries retires before it responds.
	r.send(&raftpb.Message{
		Type: raftpb.MsgHeartbeat.Enum(), To: m.From, From: m.To, Term: m.Term, Context: []byte{signal},
		Index: m.Index, Entries: own.entries(), Commit: new(min(from.match, own.commit)),
	})
}

// confirmLeadership starts a read index.
func (r *replica) confirmLeadership() *Pending {
	check := host.NewFuture[Result](r.host.Tasks)
	(&readRequest{pending: check}).handle(r)
	return check
}

// confirmedFor reports whether a majority has confirmed this leadership since a follower with a dropped tail first
// asked with a number. That follower responds to no heartbeat meanwhile, so it is no part of the majority.
func (r *replica) confirmedFor(d *divergence, number uint64) bool {
	if d.askedWith != number {
		d.askedWith, d.confirming = number, r.confirmLeadership()
	}
	result, done := d.confirming.Try()
	if done && result.Error != wire.ErrNone {
		d.askedWith = 0
	}
	return done && result.Error == wire.ErrNone
}

// DivergedPeer is a member from another history than its leader's.
type DivergedPeer struct {
	Node int32
	// Overtaken is set if the leader's history has committed records since the two have diverged.
	Overtaken bool
}

func (r *replica) divergedPeers() (all []DivergedPeer) {
	for _, m := range r.tracker.peers {
		if m.divergence.proven {
			all = append(all, DivergedPeer{Node: m.Node, Overtaken: r.lineage.wroteFrom(m.divergence.fork)})
		}
	}
	return all
}

// holdVote delays a vote for this candidate until its own term is durable, and reports whether it did. Raft would let the
// others elect it earlier. After a power failure it could then win the same term again, which would look like another history.
func (r *replica) holdVote(m *raftpb.Message) bool {
	if m.GetType() != raftpb.MsgVoteResp || len(r.pipeline.storing) == 0 {
		return false
	}
	last := r.pipeline.storing[len(r.pipeline.storing)-1]
	last.responses = append(last.responses, m)
	return true
}

// RetireDiverged retires a replica that the caller knows to be from another history. It does not wait.
func (s *Shard) RetireDiverged() { s.inbox.Post(divergedEvent{}) }

type divergedEvent struct{}

func (divergedEvent) handle(r *replica) { r.retireDiverged() }

// retireDiverged withdraws a replica from another history. It keeps its log and its files.
func (r *replica) retireDiverged() {
	if !r.participates() {
		return
	}
	r.host.Log.Error("replica is from another history and stops participating in its shard; its files are kept", "shard", r.id,
		"remedy", "see `millrace cluster health`")
	r.pendingSnapshot = nil
	r.withdraw(divergedCode, 0)
}
