package shard

import (
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"millrace/wal"
)

// A vote states that the candidate has every entry that the voter has acknowledged. A replica with a dropped tail can
// state that only of a candidate whose log reaches the latest end that its own may have had. Its responses are marked
// with that end. A candidate whose log ends earlier withholds marked votes from Raft until the unmarked ones overlap
// every majority, or until all replicas have voted: no other log can then have the entry. takeover_model_votes_test.go
// checks the rules.

// ballot is the granted votes, or pre-votes, of one term.
type ballot struct {
	term uint64
	// granted has the peers that have voted, and sure those whose votes count fully.
	granted, sure []uint64
	withheld      []*raftpb.Message
}

// ballots counts the votes and pre-votes of a replica's latest campaigns.
type ballots struct {
	*raftState
	preVotes, votes ballot
}

// markResponse adds this replica's doubt, if it has a dropped tail, to a response to a vote request, in fields that
// Raft does not use there.
func (r *replica) markResponse(m *raftpb.Message) {
	if doubt := r.doubt(); doubt != (wal.LogEnd{}) {
		m.LogTerm, m.Index = &doubt.Term, &doubt.Index
	}
}

func isVoteResponse(m *raftpb.Message) bool {
	return m.GetType() == raftpb.MsgVoteResp || m.GetType() == raftpb.MsgPreVoteResp
}

// receiveVote passes a peer's response to a vote request to Raft, as soon as it may count.
func (r *replica) receiveVote(from *peerState, m *raftpb.Message) {
	from.doubt = wal.LogEnd{Term: m.GetLogTerm(), Index: m.GetIndex()}
	for _, vote := range r.ballots.count(from, m, r.doubt()) {
		if !r.holdVote(vote) {
			_ = r.node.Step(vote) // an error only means that Raft ignored the message
		}
	}
}

// count returns the responses that Raft may see now. ownDoubt is replica.doubt.
func (c *ballots) count(from *peerState, m *raftpb.Message, ownDoubt wal.LogEnd) []*raftpb.Message {
	if m.GetReject() {
		return []*raftpb.Message{m}
	}
	b, end := &c.votes, c.window.end()
	if m.GetType() == raftpb.MsgPreVoteResp {
		b = &c.preVotes
	}
	if m.GetTerm() < b.term {
		return nil
	}
	if m.GetTerm() > b.term {
		*b = ballot{term: m.GetTerm()}
	}
	sure, ownSure := end.Reaches(from.doubt), end.Reaches(ownDoubt)
	b.add(m, sure)
	if c.mayWin(b, ownSure) {
		released := b.withheld
		b.withheld = nil
		return released
	}
	if sure && ownSure { // Raft needs a majority of such votes, so it may count them itself
		b.withheld = b.withheld[:len(b.withheld)-1]
		return []*raftpb.Message{m}
	}
	return nil
}

// add records a granted vote, and withholds it in place of the voter's previous one.
func (b *ballot) add(m *raftpb.Message, sure bool) {
	voter := m.GetFrom()
	if !slices.Contains(b.granted, voter) {
		b.granted = append(b.granted, voter)
	}
	if sure && !slices.Contains(b.sure, voter) {
		b.sure = append(b.sure, voter)
	}
	b.withheld = slices.DeleteFunc(b.withheld, func(old *raftpb.Message) bool { return old.GetFrom() == voter })
	b.withheld = append(b.withheld, m)
}

// mayWin reports whether no replica that has not voted can have a committed entry that this one lacks.
func (c *ballots) mayWin(b *ballot, ownSure bool) bool {
	conf := c.tracker.confState()
	return c.suffices(b, ownSure, conf.GetVoters()) && c.suffices(b, ownSure, conf.GetVotersOutgoing())
}

// suffices is mayWin for one set of voters.
func (c *ballots) suffices(b *ballot, ownSure bool, voters []uint64) bool {
	sure, awaited := 0, false
	for _, voter := range voters {
		own := voter == c.o.Replica
		if (own && ownSure) || slices.Contains(b.sure, voter) {
			sure++
		}
		awaited = awaited || (!own && !slices.Contains(b.granted, voter) && !c.declaredLost(voter))
	}
	needed := len(voters) - len(voters)/2 // these overlap every majority
	if c.id == 0 {
		needed = len(voters)/2 + 1 // and these also every majority after a membership change
	}
	return !awaited || sure >= needed
}

// declaredLost reports whether an operator has given up what only this peer had.
func (c *ballots) declaredLost(replica uint64) bool {
	m := c.tracker.find(replica)
	return m != nil && c.o.DeclaredLost != nil && c.o.DeclaredLost(m.Member)
}

// doubtedVoters returns the nodes of the voters whose WAL dropped a write that they may have acknowledged. It returns
// nil once a leader is known.
func (r *replica) doubtedVoters() (nodes []int32) {
	if r.leader != raft.None || r.state != participating {
		return nil
	}
	if r.doubt() != (wal.LogEnd{}) && !r.tracker.isLearner() {
		nodes = append(nodes, r.tracker.node(r.o.Replica))
	}
	for _, m := range r.tracker.peers {
		if m.doubt != (wal.LogEnd{}) {
			nodes = append(nodes, m.Node)
		}
	}
	return nodes
}

// forgetDoubts discards what the peers have reported of their dropped tails. It is called when a leader is known, with
// which they catch up.
func (k *replicaTracker) forgetDoubts() {
	for _, m := range k.peers {
		m.doubt = wal.LogEnd{}
	}
}
