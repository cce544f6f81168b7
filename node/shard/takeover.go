package shard

import (
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/catalog"
	"millrace/node/host"
)

// One replica of two continues without the other while the catalog grants it that. See "Two replicas" in the package
// comment. takeover_model_test.go checks the rules, and shows what each of them prevents.

const (
	// A release stops commits until the peer has caught up, so it begins when the peer lags by at most releaseLag. That
	// limit grows by 1/releaseLagDivisor of the wait, or a constant load could keep a slow peer out of the ISR.
	releaseLag        = 200 * time.Millisecond
	releaseLagDivisor = 10
	// A peer that has failed maxFlaps times, each within flapWindow of a release, must stay in sync for flapDelay before
	// the next. Each of its failures pauses the writes.
	maxFlaps   = 2
	flapWindow = 30 * time.Second
	flapDelay  = 3 * time.Second
)

// PairOptions are the options of a shard of partitions that has two replicas.
type PairOptions struct {
	// Grant returns the grant in the local image, and whether the other replica's broker is fit to share commits again.
	// It must not block. The node calls Shard.GrantChanged after either has changed.
	Grant func(shard uint64) (g catalog.Grant, peerFit bool)
	// Disks compares the local disk with that of a broker. It must not block.
	Disks func(node int32) PairDisks
	// Incarnation identifies this process in claims.
	Incarnation catalog.ID
	// Silence is for how long the peer must not respond until it counts as absent. SilenceAtStart replaces it until the
	// replica has known a leader after a restart, because brokers do not start at the same moment.
	Silence, SilenceAtStart time.Duration
}

// PairStatus is what the node needs to claim and release the grant of a shard.
type PairStatus struct {
	// Epoch is that of the grant which the other fields refer to.
	Epoch uint64
	// Alone is set while this replica commits without the other. Releasing is set once it has stopped that for a release,
	// and Releasable when both replicas have all committed records.
	Alone, Releasing, Releasable bool
	// PeerAbsent is set if the other replica has not responded, or has made no progress, for PairOptions.Silence.
	PeerAbsent bool
	// Complete is set if no local partition lacks records that the other replica may have.
	Complete bool
	// DroppedTail is set while this replica may lack entries that it has acknowledged: see takeover_tail.go.
	DroppedTail bool
}

// pair is a replica's state in the protocol. Only DroppedTail is durable.
type pair struct {
	PairStatus
	// spent is set once a release has begun in this epoch. The release may commit at any later time.
	spent bool
	// aloneThrough is the last index that this replica may have committed without the other, before it stopped that.
	aloneThrough uint64
	// barrier is the index of the entry with which the release has begun.
	barrier uint64
	// silence counts the node's ticks since the peer's last message. Unlike time, they stop in a pause of this process.
	silence int
	stall   stall
	peerLog peerLog
	// inSyncSince is since when a release has waited for the peer's lag, or 0.
	inSyncSince host.Instant
	releasedAt  host.Instant
	flaps       int
}

// GrantChanged makes the shard call PairOptions.Grant again.
func (s *Shard) GrantChanged() { s.inbox.Post(grantEvent{}) }

type grantEvent struct{}

func (grantEvent) handle(r *replica) {
	r.wake(nil)
	r.followGrant()
}

// tickPair is called for each tick of the node.
func (r *replica) tickPair() {
	if r.o.Pair != nil && !r.quiesced {
		r.pair.silence++
		r.measureStall()
		r.followGrant()
	}
}

// followGrant takes the next step of a takeover or a release.
func (r *replica) followGrant() {
	if r.o.Pair == nil || !r.participates() {
		return
	}
	p, before := &r.pair, r.pair.PairStatus
	g, peerFit := r.o.Pair.Grant(r.id)
	if g.Epoch != p.Epoch {
		p.Epoch, p.spent, p.stall = g.Epoch, false, stall{}
		p.endRelease()
	}
	holds := g.Holder == r.o.Replica
	r.tracker.peerExcluded = holds
	// An earlier process may have proposed the release of its epoch, so only the one that claimed it may use it.
	r.setAlone(holds && g.Incarnation == r.o.Pair.Incarnation && !p.spent)
	r.updateISR()
	p.Complete, p.PeerAbsent = r.partitions.Incomplete() == 0, r.peerAbsent()
	owesRelease := holds || g.Holder == catalog.UnknownHolder
	peerReady := peerFit && r.tracker.peers[0].keepsUp && !p.PeerAbsent
	// The holder's own holes do not matter: the peer can be complete only if it has those records.
	if owesRelease && peerReady && r.serving && (holds || p.Complete) {
		r.beginRelease()
	} else {
		p.endRelease()
	}
	if p.Alone && r.node.BasicStatus().RaftState == raft.StateFollower {
		_ = r.node.Campaign() // a higher term of the peer has deposed this replica
	}
	if p.PairStatus != before {
		r.publishStatus()
	}
}

// setAlone makes this replica Raft's only voter, or restores both. No entry records that: checkpoints and snapshots always
// list both voters. Every quorum of either configuration includes this replica, so any two of them intersect.
func (r *replica) setAlone(alone bool) {
	p, peer := &r.pair, r.tracker.peers[0]
	if p.Alone == alone {
		return
	}
	r.ready()
	p.Alone, r.tracker.soleVoter = alone, alone
	change := raftpb.ConfChangeAddNode
	if alone {
		change = raftpb.ConfChangeAddLearnerNode
	}
	r.node.ApplyConfChange(&raftpb.ConfChangeV2{
		Changes: []*raftpb.ConfChangeSingle{{Type: change.Enum(), NodeId: new(peer.Replica)}},
	})
	if !alone {
		p.aloneThrough = r.window.last()
		return
	}
	r.pendingSnapshot = nil // it would bring the configuration with both voters
	if p.releasedAt != 0 && r.host.Clock.Now().Sub(p.releasedAt) < flapWindow {
		p.flaps++
	} else {
		p.flaps = 0
	}
	_ = r.node.Campaign() // a leader ignores it
}

// beginRelease restores both voters once the peer is close, and proposes the entry that it must acknowledge.
func (r *replica) beginRelease() {
	p, now := &r.pair, r.host.Clock.Now()
	slow := p.Alone && r.pairDisks().peerUnfit()
	if p.inSyncSince == 0 || slow {
		p.inSyncSince = now
	}
	waited := now.Sub(p.inSyncSince)
	lags := now.Sub(r.tracker.peers[0].caughtUp) > releaseLag+waited/releaseLagDivisor
	flapping := p.flaps >= maxFlaps && waited < flapDelay
	if p.Releasing || lags || flapping || slow {
		return
	}
	p.spent = true
	r.setAlone(false)
	if r.node.Propose(nil) != nil {
		return
	}
	r.ready()
	p.Releasing, p.barrier, p.releasedAt = r.serving, r.window.last(), now
}

func (p *pair) endRelease() { p.Releasing, p.Releasable, p.inSyncSince = false, false, 0 }

// releaseNeedsTicks reports whether a release waits for the peer, so that the shard must not quiesce.
func (r *replica) releaseNeedsTicks() bool { return r.pair.inSyncSince != 0 && !r.pair.Releasable }

// heardFromPeer notes a message of the other replica, and reports whether Raft may see it.
func (r *replica) heardFromPeer(m *raftpb.Message) bool {
	p := &r.pair
	if !hasSignal(m, signalRetired) && !r.tracker.peers[0].suspected {
		p.silence = 0
	}
	switch m.GetType() {
	case raftpb.MsgAppResp:
		if p.Releasing && !p.Releasable && m.GetTerm() == r.term && !m.GetReject() && m.GetIndex() >= p.barrier {
			// One message proves both that the peer has every entry committed without it, and that it has no holes.
			p.Releasable = !hasSignal(m, signalIncomplete)
			p.Releasing = p.Releasable
			r.publishStatus()
		}
	case raftpb.MsgApp, raftpb.MsgHeartbeat, raftpb.MsgSnap, raftpb.MsgVote, raftpb.MsgPreVote, raftpb.MsgTimeoutNow:
		if p.Alone {
			// A replica that uses a grant neither follows nor elects the other, whose release would not end that use.
			r.wake(m)
			return false
		}
	}
	return true
}
