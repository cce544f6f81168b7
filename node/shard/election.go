package shard

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

const (
	// seekRank is how many ticks each rank waits longer with a campaign, votingTicks how many a request for votes has.
	seekRank    = 2
	votingTicks = 4
	// mostSeeks is how often a replica campaigns after a suspicion before it goes back to raft's own timeouts.
	mostSeeks = 20
	// lastWords is after how many ticks of silence a leader whose node is suspected is forgotten once more.
	lastWords = 2
	// stuckTicks is after how many ticks without an answer of the write-ahead log a leader gives up.
	stuckTicks = 30
	// silence is after how many ticks without a word from the leader it is asked to speak: a message of its that was late
	// may have woken this replica after it was told to rest.
	silence = electionTicks / 2
)

// seeking are campaigns out of turn: after the leader's node was suspected, and of the preferred leader of a new shard.
type seeking struct {
	// left is how many attempts there are to come, in the ticks until the next. soon says that no rank waits: the others
	// may only just start.
	left, in int
	soon     bool
	// voting counts the ticks since the last attempt.
	voting int
}

// tick is a tick of raft's clock.
type tick struct{}

func (tick) handle(r *replica) {
	if r.dead || r.retired != "" || r.alone() || !r.tickCounts() {
		return
	}
	r.ticks++
	if r.quiesced {
		return
	}
	if r.quiesce() {
		return
	}
	r.node.Tick()
	if m := r.others.lookup(r.leader); m != nil && r.ticks-m.contactTick == silence {
		r.signal(raftpb.MsgHeartbeatResp, r.leader, r.term, signalWake)
	}
	if m := r.others.find(r.leader); m != nil && m.suspected && r.ticks-m.contactTick == lastWords {
		suspect(m.Node).handle(r) // an append that was on its way when its node died has made it the leader again
	}
	if r.leader == raft.None && r.ticks%electionTicks == 0 && r.others.learns() {
		for _, m := range r.others.list { // who has a vote campaigns, which wakes the others
			r.signal(raftpb.MsgHeartbeatResp, m.Replica, r.term, signalWake)
		}
	}
	r.reads.tick()
	r.retryReads(readPatience)
	if r.seeking.left > 0 {
		if r.seeking.in--; r.seeking.in <= 0 {
			r.seek()
		}
	}
	if r.transferring && r.node.BasicStatus().LeadTransferee == raft.None {
		r.transferring = false
	}
	r.measure()
	r.tickSnapshots()
	r.yieldLead()
	r.transferIfStalled()
	r.publishProgress()
}

// seek campaigns unless there is a leader. A request for votes is given some time, a question whether there would be
// any is asked again soon: it may have come before the others heard of what happened.
func (r *replica) seek() {
	s := &r.seeking
	if r.leader != raft.None || r.others.learns() {
		*s = seeking{}
		return
	}
	s.in = 1
	if s.voting++; r.node.BasicStatus().RaftState == raft.StateCandidate && s.voting < votingTicks {
		return
	}
	s.voting = 0
	s.left--
	if !s.soon {
		s.in += seekRank * r.rank()
	}
	r.o.Numbers.Campaigns.Add(1)
	_ = r.node.Campaign()
}

// granted postpones this replica's campaign after it has supported another one's, which it would otherwise split or depose.
func (r *replica) granted() {
	if s := &r.seeking; s.left > 0 && !s.soon && r.rank() > 0 {
		s.in = max(s.in, votingTicks+1)
	}
}

// rank is this replica's turn to campaign. One whose partitions are not whole lets the others go first.
func (r *replica) rank() int {
	rank := r.others.rank(r.id)
	if r.partitions.missing > 0 {
		rank += len(r.others.members)
	}
	return rank
}

// measure looks who is in sync. It runs at ticks, when the leader begins to serve, and when followers answer while somebody
// waits for them.
func (r *replica) measure() {
	if !r.leading || r.alone() {
		return
	}
	if r.others.measure(r.node, r.window, r.host.Clock.Now(), r.ticks) {
		r.publishStatus()
	}
	r.lagging.settle(&r.others)
}

type suspect int32

func (s suspect) handle(r *replica) {
	m := r.others.on(int32(s))
	if r.dead || m == nil {
		return
	}
	m.suspected = true
	r.wake(nil)
	if r.leading {
		r.node.ReportUnreachable(m.Replica)
		r.measure()
		return
	}
	if r.leader != m.Replica {
		return
	}
	// Without this, the lease of a leader that was heard of a moment ago makes the others ignore pre-votes.
	_ = r.node.ForgetLeader()
	// Raft tells of a change only if it lasts: of a leader who is heard again before that, nothing would be said.
	r.ready()
	r.seeking = seeking{left: mostSeeks, in: seekRank * r.rank()}
	if r.seeking.in == 0 {
		r.seek()
	}
}

type heard int32

func (h heard) handle(r *replica) {
	m := r.others.on(int32(h))
	if r.dead || m == nil {
		return
	}
	m.suspected = false
	r.wake(nil)
	if r.leading {
		// A connection may have taken a snapshot after the node was gone, and before anybody saw that it had broken. If it is
		// on the way after all, the second one is ignored.
		r.snapshotReconnected(m)
	}
	r.measure()
}

type unreachable int32

func (u unreachable) handle(r *replica) {
	m := r.others.on(int32(u))
	if r.dead || m == nil || !r.leading {
		return
	}
	r.wake(nil)
	r.node.ReportUnreachable(m.Replica)
	r.snapshotInterrupted(m)
}

type campaign struct{}

func (campaign) handle(r *replica) {
	if r.dead || r.retired != "" {
		return
	}
	r.wake(nil)
	r.o.Numbers.Campaigns.Add(1)
	_ = r.node.Campaign()
}

type transfer int32

func (t transfer) handle(r *replica) { r.handOver(int32(t)) }

// handOver moves the leadership to the replica on a node, or with -1 to the best one.
func (r *replica) handOver(node int32) {
	if r.dead || !r.serving || r.alone() {
		return
	}
	r.measure()
	var to *member
	for _, m := range r.others.list {
		if m.inSync && !m.Learner && (node < 0 || m.Node == node) && (to == nil || m.match > to.match) {
			to = m
		}
	}
	if to == nil {
		return
	}
	r.wake(nil)
	r.transferring = true
	r.node.TransferLeader(to.Replica)
}

// transferIfStalled transfers leadership when the WAL has not completed a write for stuckTicks. A leader applies nothing before
// it is durable locally, even if the followers have it.
func (r *replica) transferIfStalled() {
	if len(r.transit.storing) == 0 || !r.serving || r.transferring || r.ticks-r.transit.storing[0].tick < stuckTicks {
		return
	}
	r.host.Log.Warn("WAL write stalled; transferring leadership", "shard", r.id)
	r.handOver(-1)
}
