package store

import (
	"fmt"
	"slices"
	"time"

	"millrace/internal/api/health"
	"millrace/internal/base/human"
	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
)

// This file explains both sides of a closed recovery gate. A broker behind it is fenced and has no link, like a lost
// one, but it runs and may have the only copy of records.

// gatedPeer is a peer that has rejected this node for a difference in their recoveries.
type gatedPeer struct {
	peer.Hello
	// undecided is set if the peer may yet follow this node's recovery.
	undecided bool
	// since is the first rejection by that process, and seen the latest.
	since, seen host.Instant
}

// noteGatedPeer records a rejection, if it results from differing recoveries.
func (c *cluster) noteGatedPeer(r peerRejected) {
	own := c.gate.policy.Peek().own
	byGate := r.Code == peer.RefusedForNow || r.Code == peer.RefusedRecovery || r.Code == peer.RefusedRivalRecovery
	if !byGate || r.By.Recovery == own {
		return
	}
	now := c.set.host.Clock.Now()
	next := gatedPeer{Hello: r.By, since: now, seen: now}
	next.undecided = r.Code == peer.RefusedForNow && r.By.Recovery.Count < own.Count
	all := []gatedPeer{next}
	for _, p := range *c.gate.peers.Peek() {
		switch {
		case now.Sub(p.seen) >= rejectionLapsesAfter:
		case p.Hello == r.By:
			all[0].since = p.since
		case p.Directory != r.By.Directory:
			all = append(all, p)
		}
	}
	c.gate.peers.Store(&all)
}

// Unjoined reports whether a fenced broker is known to run on its registered directory, and has not joined because of
// a recovery of the metadata. Such a directory must not be declared lost.
func (s *Set) Unjoined(image *catalog.Image, node int32) (health.Unjoined, bool) {
	b, registered := image.Broker(node)
	if s.cluster == nil || !registered {
		return health.Unjoined{}, false
	}
	if !b.Fenced || image.DeclaredLost(b.Directory) {
		return health.Unjoined{}, false
	}
	if s.Alive(node) { // it has followed the recovery, and is yet to register
		return health.Unjoined{Broker: node, Linked: true}, recovery.AbsentSinceRecovery(image, node)
	}
	now := s.host.Clock.Now()
	for _, p := range *s.cluster.gate.peers.Peek() {
		if p.Directory == b.Directory && now.Sub(p.seen) < rejectionLapsesAfter {
			// Only the peer knows whether the shorter wait applies.
			left := doubtfulAfterSessions*s.followSession() - now.Sub(p.since)
			return health.Unjoined{Broker: node, Refuses: !p.undecided, Left: left}, true
		}
	}
	return health.Unjoined{}, false
}

// followSession is the unit of the waits of the gate.
func (s *Set) followSession() time.Duration { return max(s.o.SessionTimeout, minFollowSession) }

// publishFollowWait updates the result of FollowWait.
func (c *cluster) publishFollowWait() {
	g, text := &c.gate, ""
	later := func(p *pendingRecovery) bool { return p.Count > g.policy.Peek().own.Count }
	if i := slices.IndexFunc(g.undecided, later); i >= 0 {
		p := g.undecided[i]
		left := c.followAfter(p) - time.Duration(p.leaderless)*announceEvery
		text = fmt.Sprintf("broker %d waits to follow the recovered metadata of %s, in about %v unless its own "+
			"controller quorum returns; keep it running", c.set.o.Node, human.Brokers(p.nodes), max(left, time.Second))
	}
	if text != *g.wait.Peek() {
		published := text // a copy, so that only this path allocates
		g.wait.Store(&published)
	}
}

// FollowWait describes this node's wait before it follows a peer's recovery, or returns "" if there is none.
func (s *Set) FollowWait() string {
	if s.cluster == nil {
		return ""
	}
	return *s.cluster.gate.wait.Peek()
}
