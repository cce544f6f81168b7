package shard

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"
	"go.etcd.io/raft/v3/tracker"

	"millrace/node/host"
)

const (
	defaultMaxLag = 30 * time.Second
	// silentTicks is after how many ticks without a word a follower is not in sync.
	silentTicks = 2 * electionTicks
	// mostProbing is how long a follower to which messages were lost stays in sync when it does not catch up.
	mostProbing = time.Second
)

// member is another replica as this one sees it. What comes from raft's progress counts only while this one leads.
type member struct {
	Member
	// suspected says that its node seems to be dead.
	suspected bool
	// contact is when it was last heard of, contactTick the tick.
	contact     host.Instant
	contactTick int

	flow  flow
	match uint64
	state tracker.StateType
	// caughtUp is when it last had all that the leader had. target is the leader's last entry as of targetAt, which is
	// when caughtUp will be set to once match reaches it.
	caughtUp, targetAt host.Instant
	target             uint64
	inSync             bool
	// filling says that some of its partitions are not whole, full that its disk is nearly full.
	filling, full bool
	// starved says that entries are kept from it because its disk is full, stateTick is when it last got the state instead.
	starved   bool
	stateTick int
}

// awaitsSnapshot says that it was sent a snapshot and has not acknowledged it.
func (m *member) awaitsSnapshot() bool { return m.state == tracker.StateSnapshot }

// others are the other replicas of a shard as this one sees them.
type others struct {
	// members are all replicas of the shard, self is the number of this one.
	members []Member
	self    uint64
	// conf says which of the members vote, once they have changed; nil before, when all do.
	conf *raftpb.ConfState
	// unconfirmed belongs to a term of leadership.
	unconfirmed unconfirmed
	// list are the others, in the order of members.
	list []*member
	// discovered are the replicas that other brokers have reported: see Shard.Acquaint.
	discovered []*member
	// own is the index up to which this replica's log is durable, as its raft counts it when it leads.
	own uint64
	// maxLag is Options.MaxLag.
	maxLag time.Duration
	// warned is when a bad message was last logged.
	warned host.Instant
}

func newOthers(o *Options) others {
	k := others{members: o.Members, self: o.Replica, maxLag: max(o.MaxLag, 0)}
	if o.MaxLag == 0 {
		k.maxLag = defaultMaxLag
	}
	for _, m := range o.Members {
		if m.Replica != o.Replica {
			k.list = append(k.list, &member{Member: m})
		}
	}
	return k
}

// find finds another replica by its number.
func (k *others) find(replica uint64) *member {
	for _, m := range k.list {
		if m.Replica == replica {
			return m
		}
	}
	return nil
}

// on finds another replica by its node: the newest one, while that takes the place of another.
func (k *others) on(node int32) (found *member) {
	for _, m := range k.list {
		if m.Node == node && (found == nil || found.Replica < m.Replica) {
			found = m
		}
	}
	return found
}

// majority is how many members commit an entry.
func (k *others) majority() int {
	voters := 0
	for _, m := range k.members {
		if !m.Learner {
			voters++
		}
	}
	return voters/2 + 1
}

// follow begins to measure the others when this replica has become leader. last is the last entry of the terms before.
func (k *others) follow(last uint64, now host.Instant, tick int) {
	for _, m := range k.list {
		m.match, m.state, m.inSync, m.caughtUp, m.starved = 0, tracker.StateProbe, false, 0, false
		m.target, m.targetAt = last+1, now // the first entry of the term
		m.contactTick = tick
	}
}

// measure reads raft's progress of the followers and decides who is in sync. It returns whether that has changed.
func (k *others) measure(node *raft.RawNode, w *window, now host.Instant, tick int) bool {
	last := w.last()
	node.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		m := k.find(id)
		if m == nil {
			k.own = p.Match
			return
		}
		m.match, m.state = p.Match, p.State
		if m.match >= m.target {
			m.caughtUp = max(m.caughtUp, m.targetAt)
			m.target, m.targetAt = last, now
			if m.match >= last {
				m.caughtUp, m.starved = now, false
			}
		}
	})
	changed := false
	for _, m := range k.list {
		was := m.inSync
		m.inSync = k.decideInSync(m, w.first, now, tick)
		changed = changed || was != m.inSync
	}
	return changed
}

func (k *others) decideInSync(m *member, first uint64, now host.Instant, tick int) bool {
	behind := now.Sub(m.caughtUp)
	return !m.suspected && !m.filling && !m.starved && m.caughtUp != 0 && behind <= k.maxLag && tick-m.contactTick <= silentTicks &&
		m.match+1 >= first && (m.state == tracker.StateReplicate || behind <= mostProbing)
}

// inSync is the number of replicas in sync, this one too.
func (k *others) inSync() int {
	n := 1
	for _, m := range k.list {
		if m.inSync {
			n++
		}
	}
	return n
}

// durable counts the members whose log is durable up to an index, as far as the leader knows.
func (k *others) durable(index uint64) int {
	n := 0
	if k.own >= index {
		n++
	}
	for _, m := range k.list {
		if m.match >= index {
			n++
		}
	}
	return n
}

// spacious is the number of members, this one too, that can be expected to take batches.
func (k *others) spacious(tick int) int {
	n := 1
	for _, m := range k.list {
		if !m.full && !m.suspected && !m.Learner && tick-m.contactTick <= silentTicks {
			n++
		}
	}
	return n
}

// full says that too many disks are nearly full for a batch: what is admitted here must be applied by a majority.
func (k *others) full(tick int) bool {
	for _, m := range k.list {
		if m.full {
			return k.spacious(tick) < k.majority()
		}
	}
	return false
}

// rank is this replica's number among the members that are not suspected. The order begins elsewhere from shard to shard,
// so that what one node led spreads over the others.
func (k *others) rank(shard uint64) int {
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

// fillStatus adds the ISR and each member's progress to a leader's status.
func (k *others) fillStatus(s *Status, first uint64, now host.Instant) {
	s.Members = k.confirmed()
	s.Matches = make([]Match, 0, len(k.members))
	for _, o := range k.members {
		m := k.find(o.Replica)
		if m == nil {
			s.InSync = append(s.InSync, o.Node)
			s.Matches = append(s.Matches, Match{Replica: o.Replica, Node: o.Node, Match: max(k.own, s.Applied), CaughtUp: now, LastContact: now})
			continue
		}
		if m.inSync && !m.Learner {
			s.InSync = append(s.InSync, m.Node)
		}
		s.Matches = append(s.Matches, Match{
			Replica: m.Replica, Node: m.Node, Match: m.match, CaughtUp: m.caughtUp, LastContact: m.contact, Behind: m.match+1 < first,
		})
	}
	slices.Sort(s.InSync)
}
