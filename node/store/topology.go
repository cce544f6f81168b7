package store

import (
	"maps"
	"slices"

	"millrace/internal/base/ordered"
	"millrace/net/peer"
	"millrace/node/datadir"
)

// MaxFullMesh is the largest cluster in which every broker keeps a fast link with every other.
const MaxFullMesh = 6

// topology is the cluster task's choice of links. docs/decisions/0031 gives the reasons.
type topology struct {
	// interests is what the links were last given.
	interests peer.Interests
	// outdated is set when an input of the choice has changed. controller is the one that it was made for.
	outdated   bool
	controller int32
	// voter is set while this node is a voter of a cluster without a full mesh.
	voter bool
	// opening counts the rounds for which a needed link with a reachable node has not come up.
	opening map[int32]int
}

// newTopology returns the choice of a node whose shards have not started. In a large cluster it dials nobody yet, but
// answers the peers that need it.
func newTopology(self *datadir.Identity) topology {
	t := topology{controller: -1}
	if self.Formed() && !fullMesh(max(len(self.Controllers), len(self.Peers))) {
		t.interests.Default = peer.OnDemand
	}
	return t
}

func fullMesh(brokers int) bool { return brokers <= MaxFullMesh }

// updateTopology chooses the links and the source of the view: in each round, and when an input has changed.
func (c *cluster) updateTopology(round bool) {
	t, controller := &c.topology, c.announcedController()
	own, started := c.set.shards.Peek().Get(0)
	if !started || (!round && !t.outdated && controller == t.controller) {
		return
	}
	t.outdated, t.controller = false, controller
	var next peer.Interests
	c.current.partialMesh = !fullMesh(c.brokerCount())
	if !c.current.partialMesh {
		t.voter, c.subscription = false, subscription{source: -1}
	} else {
		var voters []int32
		// A node that has just joined does not know who votes. The voters dial it.
		self := c.self.Peek()
		c.subscription.joining = self.Replica != 0 && c.set.PeekCatalog().Brokers.Len() == 0
		if !c.subscription.joining {
			for _, m := range own.Members() {
				if !m.Learner {
					voters = append(voters, m.Node)
				}
			}
		}
		t.voter = slices.Contains(voters, c.set.o.Node)
		c.subscribe(c.chooseSource(voters), round)
		next = c.chooseLinks(voters)
	}
	if next.Default != t.interests.Default || !maps.Equal(next.Nodes, t.interests.Nodes) || !slices.Equal(next.Relays, t.interests.Relays) {
		t.interests = next
		c.set.links.SetInterests(next)
		for node := range c.subscription.brokers.All {
			c.adoptReported(int32(node))
		}
	}
	if round {
		c.expireOpeningLinks()
	}
}

// brokerCount returns the size of the cluster, including admitted brokers that have no catalog replica yet.
func (c *cluster) brokerCount() int {
	image, self := c.set.PeekCatalog(), c.self.Peek()
	if listsSelf(image, self) {
		return image.Brokers.Len()
	}
	return max(image.Brokers.Len(), len(self.Controllers), len(self.Peers)) // the meta file is newer than the image
}

// announcedController returns the active controller according to the cluster task's own view, or -1.
func (c *cluster) announcedController() int32 {
	a, known := c.current.leaders.Get(0)
	if !known || a.Offline {
		return -1
	}
	p, alive := c.current.alive.Get(ordered.Int(a.Node))
	usable := alive && !p.disk.Down()
	if a.Node == c.set.o.Node || usable {
		return a.Node
	}
	return -1
}

// chooseSource returns the node whose view this one follows, or -1. That is the active controller. Without one, it is the
// voter that has been reachable for longest, because the view of one that has just started is incomplete.
func (c *cluster) chooseSource(voters []int32) int32 {
	if c.linked(c.topology.controller) {
		return c.topology.controller
	}
	if c.topology.voter {
		return -1
	}
	source, oldest := int32(-1), peerState{}
	for _, node := range voters {
		if p, _ := c.current.alive.Get(ordered.Int(node)); p.linked && (source < 0 || p.since < oldest.since) {
			source, oldest = node, p
		}
	}
	return source
}

// chooseLinks returns the links of this node in a cluster without a full mesh.
func (c *cluster) chooseLinks(voters []int32) peer.Interests {
	t := &c.topology
	next := peer.Interests{Default: peer.OnDemand, Nodes: map[int32]peer.Interest{}, Relays: voters}
	switch {
	case t.controller == c.set.o.Node || (t.voter && t.controller < 0):
		return peer.Interests{Default: peer.Fast, Relays: voters} // others depend on this node's view
	case t.voter || c.subscription.lost():
		next.Default = peer.Slow
	case !c.subscription.received:
		next.Default = t.interests.Default // existing links stay until a view replaces them
	}
	for _, node := range voters {
		next.Nodes[node] = peer.Slow
		if t.voter || t.controller < 0 {
			next.Nodes[node] = peer.Fast
		}
	}
	if t.controller >= 0 {
		next.Nodes[t.controller] = peer.Fast
	}
	for id, s := range c.set.shards.Peek().All {
		if id != 0 {
			for _, m := range s.Members() {
				next.Nodes[m.Node] = peer.Fast
			}
		}
	}
	// A slow link would take seconds to confirm a failure that the voter has seen already.
	for node, p := range c.current.alive.All {
		_, listed := c.subscription.brokers.Get(node)
		if p.linked && !listed && c.subscription.version != 0 && next.In(int32(node)) == peer.Slow {
			next.Nodes[int32(node)] = peer.Fast
		}
	}
	return next
}
