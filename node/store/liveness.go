package store

import (
	"millrace/internal/base/level"
	"millrace/internal/base/loglimit"
	"millrace/internal/base/ordered"
	"millrace/net/peer"
	"millrace/node/catalog"
)

// A peer is reachable while its link is up. Without a link, it is reachable if this node needs none and a voter's view
// lists it. A voter cannot vouch for a link that this node needs, because Raft messages travel on links only.

// openingRounds is for how many rounds a peer stays reachable while a newly needed link is not up yet.
const openingRounds = 2

// linked reports whether the link with a node is up.
func (c *cluster) linked(node int32) bool {
	p, _ := c.current.alive.Get(ordered.Int(node))
	return p.linked
}

// needsLink reports whether this node keeps a link with a node.
func (c *cluster) needsLink(node int32) bool { return c.topology.interests.In(node) != peer.OnDemand }

// dialsOnDemand reports whether a node is worth dialling for a call that no link carries. Any task may call it.
func (c *cluster) dialsOnDemand(node int32) bool {
	view := c.view.Peek()
	p, alive := view.alive.Get(ordered.Int(node))
	return alive && (view.partialMesh || !p.linked)
}

// peerUp reports that the link with a node is up.
type peerUp struct {
	node      int32
	directory catalog.ID
	knows     level.Level
}

func (u peerUp) handle(c *cluster) {
	p, alive := c.current.alive.Get(ordered.Int(u.node))
	if !alive {
		p = c.markReachable(u.node)
	} else if c.needsLink(u.node) {
		c.wakeShards(u.node, p) // their messages were dropped while the link opened
	}
	p.linked, p.knows = true, u.knows
	c.current.alive = c.current.alive.Set(ordered.Int(u.node), p)
	c.topology.outdated = true
	delete(c.refusals, u.node)
	delete(c.addressRepeats, u.node)
	c.removeConflicts(func(o RecoveryConflict) bool { return o.Node == u.node && o.directory == u.directory })
	c.set.links.Tell(u.node, messageLeaders, encodeLeaders(c.flags(), c.localAnnouncements()))
}

// peerDown reports that the link with a node has failed, or was closed because neither side needs it.
type peerDown struct{ node int32 }

func (d peerDown) handle(c *cluster) {
	c.topology.outdated = true
	if d.node == c.subscription.source {
		c.subscription.source = -1
	}
	if c.needsLink(d.node) {
		c.markUnreachable(d.node)
		return
	}
	p, _ := c.current.alive.Get(ordered.Int(d.node))
	p.linked = false
	c.current.alive = c.current.alive.Set(ordered.Int(d.node), p)
	c.adoptReported(d.node)
}

// markReachable adds a node to the view, and returns its initial state.
func (c *cluster) markReachable(node int32) peerState {
	p := peerState{since: c.set.host.Clock.Now()}
	c.current.alive = c.current.alive.Set(ordered.Int(node), p)
	c.current.unreachableSince = c.current.unreachableSince.Delete(ordered.Int(node))
	c.wakeShards(node, p)
	c.setPeerFull(node, false) // assume free space until the peer announces a full disk
	c.set.host.Log.Info("peer is reachable", "peer", node)
	return p
}

// markUnreachable removes a node from the view.
func (c *cluster) markUnreachable(node int32) {
	p, _ := c.current.alive.Get(ordered.Int(node))
	c.current.alive = c.current.alive.Delete(ordered.Int(node))
	c.current.unreachableSince = c.current.unreachableSince.Set(ordered.Int(node), c.set.host.Clock.Now())
	for _, s := range c.set.shards.Load().All {
		s.Suspect(node)
		s.Unreachable(node)
	}
	c.logUnreachable(node, p.leaving)
}

// logUnreachable warns of the loss of a peer, unless one of the two has announced its shutdown or the link is flapping.
func (c *cluster) logUnreachable(node int32, leaving bool) {
	log, now := c.set.host.Log, c.set.host.Clock.Now()
	last, warned := c.warnedUnreachable[node]
	repeated := warned && now.Sub(last) < loglimit.Every
	switch {
	case !c.needsLink(node):
		log.Info("peer is unreachable according to the controller quorum", "peer", node)
	case leaving || c.leaving || repeated:
		log.Info("peer is unreachable", "peer", node)
	default:
		c.warnedUnreachable[node] = now
		log.Warn("peer is unreachable", "peer", node)
	}
}

// adoptReported takes the state of a node without a link from the voter's view.
func (c *cluster) adoptReported(node int32) {
	p, alive := c.current.alive.Get(ordered.Int(node))
	if p.linked || node == c.set.o.Node {
		return
	}
	reported, listed := c.subscription.brokers.Get(ordered.Int(node))
	switch {
	case alive && !listed:
		c.markUnreachable(node)
		c.set.links.Disconnect(node)
		return
	case !listed || (!alive && c.needsLink(node)):
		return
	case !alive:
		p = c.markReachable(node)
	}
	reported.since = p.since
	if reported == p {
		return
	}
	c.current.alive = c.current.alive.Set(ordered.Int(node), reported)
	if reported.full != p.full {
		c.setPeerFull(node, reported.full)
	}
	if reported.disk.Down() != p.disk.Down() {
		c.wakeShards(node, reported)
	}
}

// expireOpeningLinks marks the nodes as unreachable whose newly needed link has not come up. It runs once a round.
func (c *cluster) expireOpeningLinks() {
	before := c.topology.opening
	c.topology.opening = map[int32]int{}
	for id, p := range c.current.alive.All {
		switch node := int32(id); {
		case p.linked || !c.needsLink(node):
		case before[node] >= openingRounds:
			c.markUnreachable(node)
		default:
			c.topology.opening[node] = before[node] + 1
		}
	}
}
