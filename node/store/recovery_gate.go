package store

import (
	"slices"
	"time"

	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/store/internal/readindex"
)

// A recovered catalog outbids every Raft term, and its broker drops partitions by old metadata in the shards that it leads.
// So a node has no link with a peer of a later recovery until it has decided to follow that recovery. "Recovered brokers"
// in the package comment has the rules.

const (
	// A node follows a recovery after its own quorum has not worked for followAfterSessions session timeouts.
	// doubtfulAfterSessions applies instead if a majority of the voters is evidently not lost.
	followAfterSessions   = 3
	doubtfulAfterSessions = 20
	// minFollowSession keeps these waits longer than an election if the session timeout is very short.
	minFollowSession = 2 * time.Second
	// lapseRounds is the number of rounds after which a peer that no longer dials counts as gone.
	lapseRounds = int(rejectionLapsesAfter / announceEvery)
)

// recoveryPolicy decides the handshakes with peers of other recoveries. It is immutable.
type recoveryPolicy struct {
	// own is the recovery that this node states in handshakes.
	own peer.Recovery
	// blank is set while the node has no metadata that a recovery could replace.
	blank   bool
	refused []refusedRecovery
}

// refusedRecovery is a recovery that appeared while this node's quorum worked, and the code with which it is rejected.
type refusedRecovery struct {
	peer.Recovery
	code peer.RefusalCode
}

// excludes reports whether the peers of a recovery get no link. Those of an earlier one make that decision themselves.
func (p *recoveryPolicy) excludes(r peer.Recovery) bool {
	return !p.blank && r != p.own && r.Count >= p.own.Count
}

// refusal returns the code with which a recovery is rejected, or false if it has not been refused.
func (p *recoveryPolicy) refusal(r peer.Recovery) (peer.RefusalCode, bool) {
	for _, refused := range p.refused {
		if refused.Recovery == r {
			return refused.code, true
		}
	}
	return peer.RefusedForNow, false
}

// pendingRecovery is a recovery that peers have stated, and that the local catalog does not have.
type pendingRecovery struct {
	peer.Recovery
	nodes []int32
	// read is a read index that was requested after the recovery appeared, or nil.
	read *readindex.Read
	// leaderless counts the rounds without an active controller, and absent those without a sign of nodes. Unlike the
	// clock, rounds stand still while this process is paused.
	leaderless, absent int
}

// recoveryGate decides whether this node follows or refuses a recovery. It belongs to the cluster task, but any task may
// read its snapshots.
type recoveryGate struct {
	policy    *host.Snapshot[recoveryPolicy]
	conflicts *host.Snapshot[[]RecoveryConflict]
	// peers are those whose own gate is closed to this node, and wait is the result of Set.FollowWait.
	peers     *host.Snapshot[[]gatedPeer]
	wait      *host.Snapshot[string]
	undecided []*pendingRecovery
	// followed is the recovery whose catalog this node is waiting for, or nil.
	followed *pendingRecovery
}

// newRecoveryGate returns the gate of a starting node. hasEntries is set if its catalog has entries after the checkpoint.
func newRecoveryGate(s *Set, hasEntries bool) recoveryGate {
	image := s.PeekCatalog()
	policy := &recoveryPolicy{own: recoveryOf(image), blank: image.ClusterID == "" && !hasEntries}
	return recoveryGate{
		policy:    host.NewSnapshot(s.host.Tasks, policy),
		conflicts: host.NewSnapshot(s.host.Tasks, new([]RecoveryConflict)),
		peers:     host.NewSnapshot(s.host.Tasks, new([]gatedPeer)),
		wait:      host.NewSnapshot(s.host.Tasks, new(string)),
	}
}

// hello returns what this node states in the handshakes of its links.
func (c *cluster) hello() peer.Hello {
	hello := c.self.Peek().Hello()
	hello.Recovery, hello.Knows = c.gate.policy.Peek().own, uint8(c.set.o.Knows)
	return hello
}

// admitRecovery returns the reason to reject a member of the cluster for its recovery, or nil. Any task may call it.
func (c *cluster) admitRecovery(hello peer.Hello) error {
	policy := c.gate.policy.Peek()
	if !policy.excludes(hello.Recovery) {
		return nil
	}
	c.inbox.Post(recoverySeen(hello))
	if code, refused := policy.refusal(hello.Recovery); refused {
		return code.Errorf("the metadata of node %d comes from `millrace recover controllers`, "+
			"but node %d has a working controller quorum", hello.Node, c.set.o.Node)
	}
	return peer.RefusedForNow.Errorf("node %d waits for its own controller quorum before it follows the recovered metadata "+
		"of node %d", c.set.o.Node, hello.Node)
}

// recoverySeen reports an authenticated peer of another recovery.
type recoverySeen peer.Hello

func (seen recoverySeen) handle(c *cluster) {
	g, policy := &c.gate, c.gate.policy.Peek()
	if !policy.excludes(seen.Recovery) {
		return
	}
	if _, refused := policy.refusal(seen.Recovery); refused {
		c.recordConflict(RecoveryConflict{Node: seen.Node, directory: seen.Directory})
		return
	}
	i := slices.IndexFunc(g.undecided, func(p *pendingRecovery) bool { return p.Recovery == seen.Recovery })
	if i < 0 {
		c.set.limited.Warn("a peer has recovered metadata; following it only if this node's controller quorum stays down",
			"peer", seen.Node)
		i = len(g.undecided)
		g.undecided = append(g.undecided, &pendingRecovery{Recovery: seen.Recovery})
	}
	p := g.undecided[i]
	p.absent = 0
	if !slices.Contains(p.nodes, seen.Node) {
		p.nodes = append(p.nodes, seen.Node)
	}
}

// updateRecoveries advances the decisions about recoveries. round is set once in announceEvery.
func (c *cluster) updateRecoveries(round bool) {
	g := &c.gate
	if round {
		c.expireConflicts()
		c.expireFollowed()
	}
	c.stateRecovery()
	g.undecided = slices.DeleteFunc(g.undecided, func(p *pendingRecovery) bool { return c.decideRecovery(p, round) })
	c.publishFollowWait()
}

// decideRecovery refuses or follows a recovery if that is due, and reports whether it needs no further attention.
func (c *cluster) decideRecovery(p *pendingRecovery, round bool) bool {
	works := c.quorumConfirmed(p)
	c.stateRecovery() // the read index may have brought this very recovery, through a peer of an older release
	policy := c.gate.policy.Peek()
	switch {
	case !policy.excludes(p.Recovery):
		return true
	case works:
		c.refuseRecovery(p)
		return true
	case !round:
		return false
	}
	p.absent++
	p.leaderless++
	if c.announcedController() >= 0 {
		p.leaderless = 0
	}
	// Of two recoveries with the same count, neither outbids the other's log.
	later := p.Count > policy.own.Count
	waited := time.Duration(p.leaderless) * announceEvery
	if !later || waited <= c.followAfter(p) {
		return p.absent > lapseRounds
	}
	c.set.host.Log.Warn("following recovered metadata, because this node's controller quorum has stayed down",
		"peers", catalog.ListNodes(p.nodes), "waited", waited)
	c.gate.followed = p
	c.stateRecovery()
	return true
}

// quorumConfirmed reports whether a majority of this node's voters has confirmed a leader since a recovery appeared.
func (c *cluster) quorumConfirmed(p *pendingRecovery) bool {
	metadata, started := c.set.shards.Peek().Get(0)
	if !started {
		return false
	}
	if p.read == nil {
		p.read = readindex.Begin(metadata, c.set.host.Clock, nil)
	}
	if !p.read.Confirmed() {
		return false
	}
	p.read = nil
	return true
}

// followAfter returns how long this node's quorum must be down before it follows a recovery.
func (c *cluster) followAfter(p *pendingRecovery) time.Duration {
	voters := c.voters(c.self.Peek())
	recovered, reachable := 0, 0
	for _, m := range voters {
		switch {
		case slices.Contains(p.nodes, m.Node):
			recovered++
		case m.Node == c.set.o.Node, c.linked(m.Node):
			reachable++
		}
	}
	session, majority := c.set.followSession(), len(voters)/2+1
	needless := recovered+reachable >= majority
	canReturn := len(voters)-recovered >= majority
	if needless && canReturn { // the missing voters may only be restarting
		return doubtfulAfterSessions * session
	}
	return followAfterSessions * session
}

// refuseRecovery rejects a recovery for the life of this process, even if the quorum fails later.
func (c *cluster) refuseRecovery(p *pendingRecovery) {
	refused := refusedRecovery{p.Recovery, peer.RefusedRecovery}
	if c.hasRecoveredSoleVoter() {
		refused.code = peer.RefusedRivalRecovery
	}
	next := *c.gate.policy.Peek()
	next.refused = append(slices.Clip(next.refused), refused)
	c.gate.policy.Store(&next)
	c.set.host.Log.Error("refusing recovered metadata, because the controller quorum works",
		"peers", catalog.ListNodes(p.nodes), "remedy", "see `millrace cluster health`")
}

// expireFollowed returns this node to its own quorum if the peers of a recovery vanish before its catalog has arrived.
func (c *cluster) expireFollowed() {
	p := c.gate.followed
	if p == nil {
		return
	}
	p.absent++
	if slices.ContainsFunc(p.nodes, c.linked) {
		p.absent = 0
	}
	if p.absent > lapseRounds {
		c.gate.followed = nil
		c.forgetRecoveredLeaders(p.nodes)
	}
}

// forgetRecoveredLeaders removes the controller, and the leaderships of a recovery's nodes, from the view. A recovery
// raises terms, so these announcements would supersede all later ones of this node's own cluster.
func (c *cluster) forgetRecoveredLeaders(nodes []int32) {
	for id, a := range c.current.leaders.All {
		if id == 0 || slices.Contains(nodes, a.Node) {
			c.current.leaders = c.current.leaders.Delete(id)
			delete(c.missedRounds, uint64(id))
		}
	}
}

// stateRecovery keeps the recovery in this node's handshakes current. After a change it closes the links with the peers of
// other recoveries, so that both sides decide again.
func (c *cluster) stateRecovery() {
	g, image := &c.gate, c.set.PeekCatalog()
	own := recoveryOf(image)
	if g.followed != nil && g.followed.Count <= own.Count {
		g.followed = nil
	}
	if g.followed != nil {
		own = g.followed.Recovery
	}
	previous := g.policy.Peek()
	blank := previous.blank && image.ClusterID == ""
	if own == previous.own && blank == previous.blank {
		return
	}
	g.policy.Store(&recoveryPolicy{own: own, blank: blank, refused: previous.refused})
	c.set.links.SetSelf(c.hello())
	stated := own // a copy, so that only this path allocates
	c.set.links.Revoke(func(hello peer.Hello) bool { return !guest(hello.Node) && hello.Recovery != stated })
}

// recoveryOf identifies the last recovery of a catalog. One by release 0.4.0 or older has no id of its own.
func recoveryOf(image *catalog.Image) peer.Recovery {
	if !image.WasRecovered() {
		return peer.Recovery{}
	}
	id, _ := image.Features.Get(recovery.IDFeature)
	return peer.Recovery{Count: uint16(image.Generation - 1), ID: uint16(id)}
}
