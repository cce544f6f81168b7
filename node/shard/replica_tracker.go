package shard

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"millrace/node/host"
	"millrace/wal"
)

const (
	defaultMaxLag = 30 * time.Second
	// silentTicks is how long a follower may go without responding before it leaves the ISR.
	silentTicks = 2 * electionTicks
	// maxProbingLag replaces MaxLag, if shorter, for a follower that Raft is probing after lost messages or sending a
	// snapshot.
	maxProbingLag = time.Second
	// MaxJoinLag is the lag up to which a follower joins the ISR at once. With more, it must keep up for joinAfter.
	MaxJoinLag = time.Second
	joinAfter  = 10 * time.Second
)

// peerState is the local view of another replica. Its replication progress is valid only while this replica leads.
type peerState struct {
	Member
	// suspected is set while the failure detector considers the peer's node down.
	suspected bool
	// unverified is set from a suspicion until the peer accepts an append or a heartbeat. It may have restarted without
	// entries that it had acknowledged, and then retires instead, so its match proves nothing until then.
	unverified bool
	// contact and contactTick are the time and tick of the last valid message from the peer.
	contact     host.Instant
	contactTick int

	// absent is set from when a leader finds the peer unresponsive until it responds to an append. It then slows no
	// producers before graceUntil.
	absent     bool
	graceUntil host.Instant

	// viaBucket is set while the peer's payloads are offered to the relay (route.go).
	viaBucket bool

	flow  sendWindow
	match uint64
	state tracker.StateType
	// caughtUp is the latest time as of which the peer is known to have the leader's entire log. target was the
	// leader's last index at time targetAt: once match >= target, caughtUp advances to targetAt.
	caughtUp, targetAt host.Instant
	target             uint64
	// keepsUp is set if the peer meets the conditions of the ISR. It has done so since keepsUpSince. It is inSync
	// once it has joined, unless peerExcluded is set.
	keepsUp, inSync bool
	keepsUpSince    host.Instant
	// progress is the rate at which match advances, in bytes. awaited is set while the peer lags and is healthy, so that
	// producers and retention wait for it (throttle.go).
	progress rateMeter
	awaited  bool
	// incomplete is set if the peer has incomplete partitions, and diskFull if its disk is nearly full.
	incomplete, diskFull bool
	// withheld is set from when an entry is withheld because of the peer's full disk until the peer catches up.
	// snapshotTick is when it was last sent a snapshot instead.
	withheld     bool
	snapshotTick int

	divergence divergence
	// doubt is the end that the peer's log may have had before its WAL dropped a write, from its last response to a
	// vote request (takeover_votes.go).
	doubt wal.LogEnd
}

// awaitsSnapshot reports whether Raft is waiting for the peer to acknowledge a snapshot.
func (m *peerState) awaitsSnapshot() bool { return m.state == tracker.StateSnapshot }

// replicaTracker tracks a shard's membership, and the liveness, progress and ISR status of the other replicas.
type replicaTracker struct {
	// members are all replicas of the shard, self is the number of this one.
	members []Member
	self    uint64
	// conf is the Raft configuration. It is nil until the first membership change; all members are then voters.
	conf *raftpb.ConfState
	// unconfirmed is the membership change that awaits confirmation. It is reset when leadership is lost.
	unconfirmed unconfirmedChange
	// peers has all members except this replica, in the order of members.
	peers []*peerState
	// discovered are the replicas that other brokers have reported: see Shard.Discover.
	discovered []*peerState
	// peerExcluded is set while this replica holds the grant of a shard of two, and soleVoter while it uses it.
	peerExcluded, soleVoter bool
	// ownMatch is the leader's own match index: its log is durable up to there.
	ownMatch uint64
	// maxLag is Options.MaxLag.
	maxLag time.Duration
	// warned is when an invalid message was last logged, for rate limiting.
	warned host.Instant
}

func newReplicaTracker(o *Options) replicaTracker {
	k := replicaTracker{members: o.Members, self: o.Replica, maxLag: max(o.MaxLag, 0)}
	if o.MaxLag == 0 {
		k.maxLag = defaultMaxLag
	}
	for _, m := range o.Members {
		if m.Replica != o.Replica {
			k.peers = append(k.peers, &peerState{Member: m})
		}
	}
	return k
}

// find returns the member with a replica number, or nil for this replica and for non-members.
func (k *replicaTracker) find(replica uint64) *peerState {
	for _, m := range k.peers {
		if m.Replica == replica {
			return m
		}
	}
	return nil
}

// onNode returns the peer on a node, or nil. While a replica is being replaced, a node has two; the newer one is
// returned.
func (k *replicaTracker) onNode(node int32) (found *peerState) {
	for _, m := range k.peers {
		if m.Node == node && (found == nil || found.Replica < m.Replica) {
			found = m
		}
	}
	return found
}

// majority returns the number of voters needed to commit an entry.
func (k *replicaTracker) majority() int {
	if k.soleVoter {
		return 1
	}
	voters := 0
	for _, m := range k.members {
		if !m.Learner {
			voters++
		}
	}
	return voters/2 + 1
}

// resetProgress resets the peers' progress when this replica becomes leader. last is the last index from earlier terms.
func (k *replicaTracker) resetProgress(last uint64, now host.Instant, tick int) {
	for _, m := range k.peers {
		m.match, m.state, m.inSync, m.caughtUp, m.withheld = 0, tracker.StateProbe, false, 0, false
		m.target, m.targetAt = last+1, now // the first entry of the term
		m.contactTick, m.divergence = tick, divergence{}
	}
}

// updateISR copies the followers' progress from Raft and recomputes the ISR. It reports whether the ISR changed. needed
// returns the size that writes require of the ISR.
func (k *replicaTracker) updateISR(node *raft.RawNode, w *window, now host.Instant, tick int, needed func() int) bool {
	last := w.last()
	node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		m := k.find(id)
		if m == nil {
			k.ownMatch = p.Match
			return
		}
		m.match, m.state = p.Match, p.State
		if m.match >= m.target {
			m.caughtUp = max(m.caughtUp, m.targetAt)
			m.target, m.targetAt = last, now
			if m.match >= last {
				m.caughtUp, m.withheld = now, false
			}
		}
	})
	changed := false
	for _, m := range k.peers {
		previous := m.inSync
		m.absent = m.absent || m.suspected || tick-m.contactTick > silentTicks
		if !m.keepsUp {
			m.keepsUpSince = now
		}
		m.keepsUp = k.decideInSync(m, w.first, now, tick)
		m.inSync = m.keepsUp && !k.peerExcluded && previous
		changed = changed || previous != m.inSync
	}
	return k.admitToISR(now, needed) || changed
}

// admitToISR adds the followers that can stay in the ISR or that writes need, and reports whether there were any.
func (k *replicaTracker) admitToISR(now host.Instant, needed func() int) (joined bool) {
	for _, m := range k.peers {
		eligible := m.keepsUp && !m.inSync && !k.peerExcluded
		if eligible && (m.canStay(now) || k.inSync() < needed()) {
			m.inSync, joined = true, true
		}
	}
	return joined
}

// canStay reports whether a follower that keeps up is likely to go on doing so.
func (m *peerState) canStay(now host.Instant) bool {
	return now.Sub(m.caughtUp) <= MaxJoinLag || now.Sub(m.keepsUpSince) >= joinAfter
}

func (k *replicaTracker) decideInSync(m *peerState, first uint64, now host.Instant, tick int) bool {
	behind := now.Sub(m.caughtUp)
	responsive := !m.suspected && !m.unverified && tick-m.contactTick <= silentTicks
	complete := !m.incomplete && !m.withheld
	caughtUp := m.caughtUp != 0 && behind <= k.maxLag && m.match+1 >= first
	replicating := m.state == tracker.StateReplicate || behind <= maxProbingLag
	return responsive && complete && caughtUp && replicating
}

// inSync returns the size of the ISR, including this replica.
func (k *replicaTracker) inSync() int {
	n := 1
	for _, m := range k.peers {
		if m.inSync {
			n++
		}
	}
	return n
}

// durable counts the members whose log is durable up to an index, as far as the leader knows.
func (k *replicaTracker) durable(index uint64) int {
	n := 0
	if k.ownMatch >= index {
		n++
	}
	for _, m := range k.peers {
		if m.match >= index {
			n++
		}
	}
	return n
}

// writableVoters counts this replica and the other voters that are responsive and have free disk space.
func (k *replicaTracker) writableVoters(tick int) int {
	n := 1
	for _, m := range k.peers {
		if !m.diskFull && !m.suspected && !m.Learner && tick-m.contactTick <= silentTicks {
			n++
		}
	}
	return n
}

// quorumDiskFull reports whether a peer's disk is nearly full and the remaining writable voters are not a majority.
func (k *replicaTracker) quorumDiskFull(tick int) bool {
	for _, m := range k.peers {
		if m.diskFull {
			return k.writableVoters(tick) < k.majority()
		}
	}
	return false
}

// rank returns this replica's position among the voters that are not suspected. The order is rotated by shard ID, so
// that the leaderships of a failed node spread over the other nodes.
func (k *replicaTracker) rank(shard uint64) int {
	rank, n := 0, len(k.members)
	for i := range n {
		o := k.members[(i+int(shard%uint64(n)))%n]
		if o.Replica == k.self {
			break
		}
		if !o.Learner && !k.find(o.Replica).suspected {
			rank++
		}
	}
	return rank
}

// fillStatus adds the ISR and each member's progress to a leader's status. Its own log is durable up to durable.
func (k *replicaTracker) fillStatus(s *Status, first, durable uint64, now host.Instant) {
	s.Members = k.confirmed()
	s.Matches = make([]Match, 0, len(k.members))
	for _, o := range k.members {
		m := k.find(o.Replica)
		if m == nil {
			s.InSync = append(s.InSync, o.Node)
			s.Matches = append(s.Matches, Match{
				Replica: o.Replica, Node: o.Node, Match: durable, CaughtUp: now, LastContact: now,
			})
			continue
		}
		if m.inSync && !m.Learner {
			s.InSync = append(s.InSync, m.Node)
		}
		s.Matches = append(s.Matches, Match{
			Replica: m.Replica, Node: m.Node, Match: m.match, CaughtUp: m.caughtUp, LastContact: m.contact,
			Behind: m.match+1 < first,
		})
	}
	slices.Sort(s.InSync)
}
