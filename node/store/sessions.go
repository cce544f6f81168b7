package store

import (
	"slices"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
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
	// checkedAt is the time of the last check in this term.
	checkedAt host.Instant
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
	// fencing is set while a proposal to fence the broker has neither taken effect nor been revoked.
	fencing bool
}

// expiredSession is the published state of a session that has timed out.
type expiredSession struct {
	node      int32
	epoch     int64
	renewedAt host.Instant
}

func newSessions(s *Set) *sessions { return &sessions{set: s, brokers: map[int32]*session{}} }

// run sends a heartbeat in each interval or, on the active controller, checks all sessions.
func (s *sessions) run(w host.Waiter) {
	var heartbeats []heartbeat
	next := s.set.host.Clock.Now()
	for !s.set.tasks.Stopped() {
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
		next = now.Add(s.interval())
		if leads {
			s.check(now)
		} else {
			s.sendHeartbeat()
		}
	}
}

func (s *sessions) interval() time.Duration {
	return min(max(s.set.o.SessionTimeout/3, minHeartbeatInterval), maxHeartbeatInterval)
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
		s.publishExpired(nil)
		return false
	}
	if s.term != status.Term {
		s.term, s.checkedAt = status.Term, now
		s.publishExpired(nil)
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
	// After a recovery, only a new registration may show the controller that this broker is present.
	registered := ok && own.Incarnation == s.set.identity.Incarnation && own.Epoch != recovery.EpochBeforeRecovery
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

// unobserved returns how much of the time since the last check does not count against the brokers, because this process
// was paused or its own disk was stalled. The brokers may have suffered the same.
func (s *sessions) unobserved(now host.Instant) time.Duration {
	elapsed := now.Sub(s.checkedAt)
	if s.set.Disk().Stalled {
		return elapsed
	}
	return max(elapsed-2*maxHeartbeatInterval, 0)
}

// check proposes to fence the brokers that have withdrawn or whose session has expired, and to unfence those whose
// heartbeats have resumed.
func (s *sessions) check(now host.Instant) {
	kept := make(map[int32]*session, len(s.brokers)) // rebuilt to drop unregistered brokers
	unobserved := s.unobserved(now)
	var expired []expiredSession
	for _, b := range s.set.Catalog().Brokers.All {
		known := s.brokers[b.Node]
		if known == nil || known.epoch != b.Epoch { // a new registration starts a new session
			known = &session{epoch: b.Epoch, renewedAt: now}
		}
		kept[b.Node] = known
		known.renewedAt = min(known.renewedAt.Add(unobserved), now)
		if b.Fenced != known.fenced { // only a heartbeat received after the fencing may unfence the broker
			known.fenced, known.gotHeartbeat, known.fencing = b.Fenced, false, false
		}
		if b.Node == s.set.o.Node {
			known.renewedAt, known.gotHeartbeat = now, s.set.leaving.Load() == 0
		}
		timedOut := now.Sub(known.renewedAt) > s.timeout(b.Node)
		if timedOut {
			expired = append(expired, expiredSession{b.Node, known.epoch, known.renewedAt})
		}
		s.decide(b, known, timedOut, now)
	}
	s.brokers, s.checkedAt = kept, now
	s.publishExpired(expired)
}

// decide proposes to fence or unfence one broker, if that is due.
func (s *sessions) decide(b *catalog.Broker, known *session, timedOut bool, now host.Instant) {
	disk, log := s.set.diskOf(b.Node), s.set.host.Log
	unfit := timedOut || disk.Withdrawn
	resumed := !unfit && known.gotHeartbeat && now.Sub(known.renewedAt) < 3*maxHeartbeatInterval
	// A proposal would wait in a stalled WAL, and take effect when its reason may have passed.
	fence := unfit && !b.Fenced && !s.set.Disk().Stalled
	// One that is already waiting cannot be removed from the log, so its reversal is queued after it.
	unfence := resumed && (b.Fenced || known.fencing)
	recentlyProposed := known.proposedAt != 0 && now.Sub(known.proposedAt) < fenceRetry
	if recentlyProposed || (!fence && !unfence) {
		return
	}
	switch {
	case unfence:
		log.Info("unfencing broker: heartbeats resumed", "broker", b.Node)
	case known.fencing: // a retry
	case disk.Withdrawn:
		log.Warn("fencing broker: its disk is stalled or its metadata is stale", "broker", b.Node, "disk", disk.Detail)
	default:
		log.Warn("fencing broker: no heartbeat within the session timeout", "broker", b.Node)
	}
	if fence {
		known.gotHeartbeat = false
	}
	known.proposedAt, known.fencing = now, fence
	command := catalog.FenceBroker{Node: b.Node, Epoch: b.Epoch, Fenced: fence}
	s.set.catalog.Propose(catalog.Encode(command, s.set.Catalog().Level()))
}

func (s *sessions) publishExpired(expired []expiredSession) {
	if !slices.Equal(expired, *s.set.expiredSessions.Peek()) {
		s.set.expiredSessions.Store(&expired)
	}
}

// sessionExpired reports whether this node is the active controller, and has had no heartbeat from a broker for a
// session timeout. Expensive reactions need this evidence. Being fenced is not enough: a broker is fenced at once when
// it withdraws or shuts down, and stays so for a moment after its return.
func (s *Set) sessionExpired(node int32) bool {
	_, expired := s.expiredSession(node)
	return expired
}

// expiredSession returns the session of a broker for which sessionExpired holds.
func (s *Set) expiredSession(node int32) (expiredSession, bool) {
	for _, session := range *s.expiredSessions.Peek() {
		if session.node == node {
			return session, true
		}
	}
	return expiredSession{}, false
}
