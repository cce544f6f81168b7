package shard

import (
	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
)

const (
	// ticksPerRank is the delay between the campaigns of consecutive ranks (see replica.rank). votingTicks is how long
	// a candidate waits for votes before it campaigns again.
	ticksPerRank = 2
	votingTicks  = 4
	// maxFastCampaigns limits the attempts of a fast election. After that, Raft's election timeout applies.
	maxFastCampaigns = 20
	// suspectedLeaderTicks is how long a follower keeps an unresponsive leader whose node is already suspected.
	suspectedLeaderTicks = 2
	// wakeLeaderTicks is how long a follower goes without messages before it sends signalWake to the leader. A delayed
	// message may have woken the follower while the leader is still quiesced.
	wakeLeaderTicks = electionTicks / 2
)

// fastElection schedules campaigns without waiting for Raft's election timeout. It is used when the leader's node is
// suspected, and by the preferred leader of a new shard.
type fastElection struct {
	// left is the number of remaining campaigns, and delay the ticks until the next. ignoreRank omits the delay by
	// rank: the peers of a new shard may still be starting, so retries are frequent.
	left, delay int
	ignoreRank  bool
	// voting counts the calls of fastCampaign since the last campaign.
	voting int
}

// ElectionTimeoutSetter is an optional interface of host.Random, for test clusters whose runs must repeat. It is called before each
// tick, and may replace the election timeout that Raft drew from crypto/rand with another in [ticks, 2*ticks).
type ElectionTimeoutSetter interface {
	SetElectionTimeout(node *raft.RawNode, shard uint64, ticks int)
}

// tickEvent is a tick of Raft's clock.
type tickEvent struct{}

func (tickEvent) handle(r *replica) {
	r.tickPair()
	if !r.participates() || r.alone() || !r.tickCounts() {
		return
	}
	r.ticks++
	if r.quiesced {
		return
	}
	if r.quiesce() {
		return
	}
	if setter, ok := r.host.Random.(ElectionTimeoutSetter); ok {
		setter.SetElectionTimeout(r.node, uint64(r.o.ID), electionTicks)
	}
	r.node.Tick()
	if m := r.tracker.lookup(r.leader); m != nil && r.ticks-m.contactTick == wakeLeaderTicks {
		r.signal(raftpb.MsgHeartbeatResp, r.leader, r.term, signalWake)
	}
	if m := r.tracker.find(r.leader); m != nil && m.suspected && r.ticks-m.contactTick == suspectedLeaderTicks {
		suspectEvent(m.Node).handle(r) // a delayed append from the dead node made Raft accept it as leader again
	}
	if r.leader == raft.None && r.ticks%electionTicks == 0 && r.tracker.isLearner() {
		for _, m := range r.tracker.peers { // a learner cannot wake quiesced peers by campaigning
			r.signal(raftpb.MsgHeartbeatResp, m.Replica, r.term, signalWake)
		}
	}
	r.reads.tick()
	r.retryReads(readRetryTicks)
	if r.fastElection.left > 0 {
		r.fastElection.delay--
		if r.fastElection.delay <= 0 {
			r.fastCampaign()
		}
	}
	if r.transferring && r.node.BasicStatus().LeadTransferee == raft.None {
		r.transferring = false
	}
	r.updateISR()
	r.replicator.tickRoutes()
	r.replicator.updateThrottle()
	r.dropStaleChunks()
	r.sends.tick()
	r.transferIfIncomplete()
	r.watchWriters()
	r.transferIfStalled()
	r.publishProgress()
}

// fastCampaign makes one attempt of a fast election, or ends it if a leader is known or this replica is a learner. A
// vote in progress gets votingTicks to finish. A pre-vote is repeated sooner, because peers ignore it until they
// suspect the old leader too.
func (r *replica) fastCampaign() {
	s := &r.fastElection
	if r.leader != raft.None || r.tracker.isLearner() {
		*s = fastElection{}
		return
	}
	s.delay = 1
	s.voting++
	if r.node.BasicStatus().RaftState == raft.StateCandidate && s.voting < votingTicks {
		return
	}
	s.voting = 0
	s.left--
	if !s.ignoreRank {
		s.delay += ticksPerRank * r.rank()
	}
	r.o.Metrics.Campaigns.Add(1)
	// The rank decides only who asks first. Raft still grants votes only to a candidate whose log is at least as recent
	// as the voter's, so an early campaign cannot lose a committed entry.
	_ = r.node.Campaign()
}

// postponeCampaign delays this replica's campaign after it has granted a vote or pre-vote, to avoid splitting the vote
// or deposing the winner. It applies only during a fast election by rank, and not to rank 0.
func (r *replica) postponeCampaign() {
	if s := &r.fastElection; s.left > 0 && !s.ignoreRank && r.rank() > 0 {
		s.delay = max(s.delay, votingTicks+1)
	}
}

// rank returns this replica's position in the campaign order; 0 is first. Replicas with incomplete partitions come
// last.
func (r *replica) rank() int {
	rank := r.tracker.rank(r.id)
	if r.partitions.Incomplete() > 0 {
		rank += len(r.tracker.members)
	}
	return rank
}

// updateISR recomputes the ISR on a leader with followers. Batches that wait for min.insync.replicas succeed if they
// now have enough copies, or fail if the ISR is too small.
func (r *replica) updateISR() {
	if !r.leading || r.alone() {
		return
	}
	if r.tracker.updateISR(r.node, r.window, r.host.Clock.Now(), r.ticks, r.replicator.neededInSync) {
		r.publishStatus()
	}
	r.minISRWaiters.settle(&r.tracker)
}

type suspectEvent int32

func (s suspectEvent) handle(r *replica) {
	m := r.tracker.onNode(int32(s))
	if r.dead || m == nil {
		return
	}
	m.suspected, m.unverified = true, true
	if r.accepted.replica == m.Replica {
		r.accepted = leaderTerm{} // the node may return from a snapshot, and win the same term again
	}
	r.wake(nil)
	if r.leading {
		r.node.ReportUnreachable(m.Replica)
		r.updateISR()
		return
	}
	if r.leader != m.Replica {
		return
	}
	r.dropDownloads() // a late append would make Raft follow that leader again
	// Unless it forgets the leader, this replica ignores pre-votes until the leader's lease expires. A wrong suspicion
	// is safe: the term and the vote stay as they are, and reads are confirmed by heartbeats, not by the lease. A
	// campaign begins with a pre-vote, which fails while a majority still follows the leader.
	_ = r.node.ForgetLeader()
	// Process the change now. Raft reports only differences between two Readys, so it would report nothing if the same
	// leader were heard from first.
	r.ready()
	r.fastElection = fastElection{left: maxFastCampaigns, delay: ticksPerRank * r.rank()}
	if r.fastElection.delay == 0 {
		r.fastCampaign()
	}
}

type reachableEvent int32

func (h reachableEvent) handle(r *replica) {
	m := r.tracker.onNode(int32(h))
	if r.dead || m == nil {
		return
	}
	m.suspected = false
	r.wake(nil)
	if r.leading {
		// A snapshot may have been written to the old connection after it broke, so send it again. The follower ignores
		// a duplicate.
		r.sends.reconnected(m)
	}
	r.updateISR()
}

type unreachableEvent int32

func (u unreachableEvent) handle(r *replica) {
	m := r.tracker.onNode(int32(u))
	if r.dead || m == nil || !r.leading {
		return
	}
	r.wake(nil)
	r.node.ReportUnreachable(m.Replica)
	r.sends.interrupted(m)
}

type campaignEvent struct{}

func (campaignEvent) handle(r *replica) {
	if !r.participates() {
		return
	}
	r.wake(nil)
	r.o.Metrics.Campaigns.Add(1)
	_ = r.node.Campaign()
}
