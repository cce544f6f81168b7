package store

import (
	"millrace/internal/base/ordered"
)

// viewLostAfter is the number of rounds without a view after which a node opens links with all brokers. A joining node
// waits longer: it has no clients, and its links would add to the load that delays it.
const (
	viewLostAfter        = 3
	joiningViewLostAfter = 15
)

// subscription is this node's copy of a voter's view. It is kept when the source is lost, until another one replaces it.
type subscription struct {
	// source is the voter, or -1. version is that of the copy, or 0 while the source has yet to send a full view.
	source  int32
	version uint64
	// received is set once any source has sent a view. silentRounds counts the rounds since the last update.
	received     bool
	silentRounds int
	// joining is set while this node awaits its first catalog state.
	joining bool
	sharedView
}

func (s *subscription) lost() bool {
	if s.joining {
		return s.silentRounds > joiningViewLostAfter
	}
	return s.silentRounds > viewLostAfter
}

// subscribe switches to a source, and renews the subscription in each round.
func (c *cluster) subscribe(source int32, round bool) {
	s := &c.subscription
	if round {
		s.silentRounds++
	}
	switched := source != s.source
	if switched || source < 0 {
		s.source, s.version = source, 0
	}
	if source >= 0 && (switched || round) {
		c.requestView()
	}
}

func (c *cluster) requestView() {
	s := &c.subscription
	c.set.links.Tell(s.source, messageSubscribe, subscribeRequest{full: s.version == 0}.encode())
}

// handle applies an update to the copy, and the copy's changes to this node's own view.
func (u *viewUpdate) handle(c *cluster) {
	s := &c.subscription
	if u.from != s.source {
		return
	}
	if u.base != 0 && u.base != s.version { // an update was lost with its connection
		if s.version != 0 {
			s.version = 0
			c.requestView()
		}
		return
	}
	s.sharedView = u.applyTo(s.sharedView)
	s.version, s.received, s.silentRounds = u.version, true, 0
	if u.base == 0 {
		for node := range c.current.alive.All { // a full view does not list the unreachable brokers
			c.adoptReported(int32(node))
		}
	}
	for _, b := range u.brokers {
		c.adoptReported(b.node)
		c.topology.outdated = true
	}
	for _, a := range u.leaders {
		c.adoptLeader(a)
	}
}

// adoptLeader takes an announcement that a voter has passed on.
func (c *cluster) adoptLeader(a *announcement) {
	if a.Node == c.set.o.Node {
		return
	}
	previous, known := c.current.leaders.Get(ordered.Int(a.Shard))
	switch {
	case !known || a.newer(previous):
		c.recordLeader(a)
	case a.Node == previous.Node && a.Term == previous.Term && !c.linked(a.Node):
		c.setOffline(previous, a.Offline)
	}
}

// vouchedFor reports whether the voter's view has a leadership that this node cannot hear of itself. Views do not repeat
// announcements, so such a leadership lasts until the voter lets it expire.
func (c *cluster) vouchedFor(a *announcement) bool {
	reported, ok := c.subscription.leaders.Get(ordered.Int(a.Shard))
	if !ok || reported.Offline || reported.Node != a.Node || reported.Term != a.Term {
		return false
	}
	p, alive := c.current.alive.Get(ordered.Int(a.Node))
	return alive && !p.linked
}
