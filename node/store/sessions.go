package store

import (
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
)

const (
	// A broker's heartbeat interval is a third of the session timeout, clamped to these limits.
	minHeartbeatInterval = 25 * time.Millisecond
	maxHeartbeatInterval = 500 * time.Millisecond
	// fenceRetry is how long the active controller waits before it proposes again to fence or unfence a broker.
	fenceRetry = time.Second
)

// heartbeat is a heartbeat of a broker.
type heartbeat struct {
	// epoch and incarnation identify the sender's registration in the catalog.
	epoch       int64
	incarnation catalog.ID
	node        int32
	at          host.Instant
}

// sessions sends this broker's heartbeats to the active controller. On the active controller it fences brokers whose
// session has timed out, and unfences those whose heartbeats resume.
type sessions struct {
	set *Set
	// term is the term in which this node leads the catalog, or 0 if it does not.
	term    uint64
	brokers map[int32]*session
}

// session is the active controller's record of a broker's heartbeats.
type session struct {
	epoch int64
	// renewedAt is the time of the last heartbeat or, without one, when this controller began to track the session.
	renewedAt host.Instant
	// gotHeartbeat is set if this controller has received a heartbeat since the broker was last fenced or unfenced.
	gotHeartbeat bool
	// fenced is whether the broker was fenced in the catalog at the last check.
	fenced bool
	// proposedAt is when fencing or unfencing the broker was last proposed.
	proposedAt host.Instant
}

func newSessions(s *Set) *sessions { return &sessions{set: s, brokers: map[int32]*session{}} }

// run sends a heartbeat in each interval or, on the active controller, checks all sessions.
func (s *sessions) run(w host.Waiter) {
	var heartbeats []heartbeat
	next := s.set.host.Clock.Now()
	for !s.set.stopped() {
		s.set.awaitPeers(w)
		w.WaitUntil(next)
		heartbeats, _ = s.set.heartbeats.Drain(heartbeats[:0])
		now := s.set.host.Clock.Now()
		leads := s.lead(now)
		if leads {
			for _, b := range heartbeats {
				s.recordHeartbeat(b)
			}
		}
		if now < next {
			continue
		}
		next = now.Add(min(max(s.set.o.SessionTimeout/3, minHeartbeatInterval), maxHeartbeatInterval))
		if leads {
			s.check(now)
		} else {
			s.sendHeartbeat()
		}
	}
}

// lead reports whether this node is the active controller. In a new term it restarts all sessions with a full timeout,
// because it has not seen the earlier heartbeats.
func (s *sessions) lead(now host.Instant) bool {
	shard, ok := s.set.shards.Load().Get(0)
	if !ok {
		return false
	}
	status := shard.Status()
	if !status.Serving {
		s.term = 0
		return false
	}
	if s.term != status.Term {
		s.term = status.Term
		clear(s.brokers)
		for node, b := range s.set.Catalog().Brokers.All {
			heard := now
			s.brokers[int32(node)] = &session{epoch: b.Epoch, renewedAt: heard}
		}
	}
	return true
}

// sendHeartbeat sends a heartbeat to the catalog's leader.
func (s *sessions) sendHeartbeat() {
	leader := s.set.Controller()
	own, ok := s.set.Catalog().Broker(s.set.o.Node)
	registered := ok && own.Incarnation == s.set.identity.Incarnation
	if leader < 0 || leader == s.set.o.Node || !registered || s.set.leaving.Load() > 0 || s.set.Disk().Withdrawn {
		return
	}
	s.set.links.Tell(leader, messageHeartbeat, encodeHeartbeat(heartbeat{epoch: own.Epoch, incarnation: own.Incarnation}))
}

// recordHeartbeat extends a broker's session.
func (s *sessions) recordHeartbeat(b heartbeat) {
	if known := s.brokers[b.node]; known != nil && known.epoch == b.epoch {
		known.renewedAt, known.gotHeartbeat = max(known.renewedAt, b.at), true
	}
}

// timeout returns how long a broker may go without a heartbeat. A connected broker gets at least three of the longest
// intervals, because it derives its interval from its own session timeout, which may be longer than this node's.
func (s *sessions) timeout(node int32) time.Duration {
	if s.set.Alive(node) {
		return max(s.set.o.SessionTimeout, 3*maxHeartbeatInterval)
	}
	return s.set.o.SessionTimeout
}

// check proposes to fence the brokers that have withdrawn or whose session has expired, and to unfence those whose
// heartbeats have resumed.
func (s *sessions) check(now host.Instant) {
	kept := make(map[int32]*session, len(s.brokers)) // rebuilt to drop unregistered brokers
	for node, b := range s.set.Catalog().Brokers.All {
		known := s.brokers[int32(node)]
		if known == nil || known.epoch != b.Epoch { // a new registration starts a new session
			known = &session{epoch: b.Epoch, renewedAt: now}
		}
		kept[int32(node)] = known
		if b.Fenced != known.fenced { // only a heartbeat received after the fencing may unfence the broker
			known.fenced, known.gotHeartbeat = b.Fenced, false
		}
		if int32(node) == s.set.o.Node {
			known.renewedAt, known.gotHeartbeat = now, s.set.leaving.Load() == 0
		}
		silent := now.Sub(known.renewedAt)
		fence := !b.Fenced && silent > s.timeout(int32(node))
		unfence := b.Fenced && known.gotHeartbeat && silent < min(3*maxHeartbeatInterval, s.timeout(int32(node)))
		withdrawn := s.set.diskOf(int32(node)).Withdrawn
		if withdrawn {
			fence, unfence = !b.Fenced, false
		}
		recentlyProposed := known.proposedAt != 0 && now.Sub(known.proposedAt) < fenceRetry
		if !fence && !unfence || recentlyProposed {
			continue
		}
		known.proposedAt = now
		switch {
		case withdrawn:
			s.set.host.Log.Warn("fencing broker: its disk is stalled or its metadata is stale",
				"broker", int32(node), "disk", s.set.diskOf(int32(node)).Detail)
		case fence:
			s.set.host.Log.Warn("fencing broker: no heartbeat within the session timeout", "broker", int32(node))
		default:
			s.set.host.Log.Info("unfencing broker: heartbeats resumed", "broker", int32(node))
		}
		command := catalog.FenceBroker{Node: int32(node), Epoch: b.Epoch, Fenced: fence}
		s.set.catalog.Propose(catalog.Encode(command, s.set.Catalog().Level()))
	}
	s.brokers = kept
}
