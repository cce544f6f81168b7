package store

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/net/peer"
	"millrace/node/host"
	"millrace/node/ordered"
)

const (
	// announceEvery is how often a node repeats what it leads.
	announceEvery = time.Second
	// lapseAfter is after how many such rounds an announcement that was not repeated counts no more. A node does not announce that it
	// has stepped down or restarted, and without a majority no successor does.
	lapseAfter = 3
)

// cluster tracks which nodes are reachable and which shards they lead. One task owns it (run); other tasks read its view.
type cluster struct {
	set *Set
	// inbox receives events from the links and the set.
	inbox *host.Queue[clusterEvent]
	// self is the node's identity as handlers of the links see it.
	self *host.Snapshot[Identity]
	view *host.Snapshot[view]
	// refused is set to the reason when the cluster rejects this node.
	refused *host.Future[string]
	// missed is set when some peers, whose catalogs may be stale, expect this node's previous disk: see founding.missed.
	missed *host.Future[string]

	// The rest belongs to the task.
	now      view
	refusals map[int32]string // by node; never ranged over for effect
	met      map[uint64]int   // how many members shards had when they were told who is silent
	// unheard counts the rounds since the leader of a shard was announced last.
	unheard  map[uint64]int
	sequence uint64
	leaving  bool
	full     bool
	// oneWay counts the rounds for which a peer has not dialled back. previousAddress is set if this node's address has changed.
	oneWay          map[int32]int
	previousAddress string
}

// view is the immutable state that the cluster task publishes.
type view struct {
	// alive are the nodes that can be heard, leaving those among them that are about to stop.
	alive ordered.Map[ordered.Int, presence]
	// gone is when the others fell silent.
	gone    ordered.Map[ordered.Int, host.Instant]
	leaders ordered.Map[ordered.Int, *announced]
	// stretches has shard.Stretch for the nodes that have been distant.
	stretches ordered.Map[ordered.Int, int]
}

// presence describes a reachable node.
type presence struct {
	// since is when it was heard first.
	since   host.Instant
	leaving bool
	full    bool
}

// announced is the newest announcement of a shard's leader. Node is -1 when it was this node, which leads no more.
type announced struct {
	Leader
	// sequence orders the announcements of one leader in one term.
	sequence uint64
}

// clusterEvent is an input of the cluster task, in which handle runs.
type clusterEvent interface{ handle(c *cluster) }

// newCluster prepares the task whose waiter is w.
func newCluster(s *Set, w host.Waiter, self *Identity) *cluster {
	return &cluster{
		set: s, inbox: host.NewQueue[clusterEvent](s.host.Tasks, 1, w),
		self: host.NewSnapshot(s.host.Tasks, self), view: host.NewSnapshot(s.host.Tasks, &view{}),
		refused: host.NewFuture[string](s.host.Tasks), missed: host.NewFuture[string](s.host.Tasks),
		refusals: map[int32]string{}, met: map[uint64]int{}, unheard: map[uint64]int{},
	}
}

// startCluster starts the links to the other nodes, and the task.
func (s *Set) startCluster() error {
	identity := s.identity
	w, beats, met := s.host.Tasks.NewWaiter(), s.host.Tasks.NewWaiter(), s.host.Tasks.NewWaiter()
	s.cluster = newCluster(s, w, &identity)
	s.membership.discovery = newDiscovery(s.host.Tasks, met)
	s.membership.announced = host.NewSnapshot(s.host.Tasks, new([]announcedAddress))
	s.leadership = &leadership{tasks: s.tasks, self: s.o.Node, shards: s.shards, changes: s.changes, others: s.cluster.view,
		leave: func() { s.cluster.inbox.Post(leave{}) }, transfer: s.o.Transfer}
	s.space.changed = func(full bool) { s.cluster.inbox.Post(fullDisk{full}) }
	s.beats = host.NewQueue[beat](s.host.Tasks, 1, beats)
	if err := s.membership.startLinks(); err != nil {
		return err
	}
	s.taskOf("cluster", w, s.cluster.run)
	s.taskOf("sessions", beats, func(w host.Waiter) { newSessions(s).run(w) })
	s.taskOf("strangers", met, s.membership.runDiscovery)
	return nil
}

// hello is how the node introduces itself on a connection.
func (i *Identity) hello() peer.Hello {
	return peer.Hello{Cluster: i.ClusterID, Node: i.Node, Directory: i.Directory, Incarnation: i.Incarnation, Boots: i.Boots}
}

// formed says that the node has become a member of a cluster.
func (c *cluster) formed(identity Identity) {
	c.self.Store(&identity)
	c.set.links.SetSelf(identity.hello())
}

// run is the task.
func (c *cluster) run(w host.Waiter) {
	c.set.changes.Add(w)
	var events []clusterEvent
	next := c.set.host.Clock.Now()
	for !c.set.stopped() {
		if c.set.Alone() {
			w.Wait()
		} else {
			w.WaitUntil(next)
		}
		events, _ = c.inbox.Drain(events[:0])
		for i, e := range events {
			e.handle(c)
			events[i] = nil
		}
		changed := c.look()
		now := c.set.host.Clock.Now()
		// A peer ignores a note that comes before it has seen this node connect, so a full disk is announced again, even by a node
		// that leads nothing.
		repeatFull := now >= next && c.full
		if now >= next {
			changed = c.own()
			c.expire()
			c.announceAddress()
			next = now.Add(announceEvery)
		}
		if len(changed) > 0 || repeatFull {
			c.announce(changed)
		}
		c.publish()
	}
}

// publish shows what has changed.
func (c *cluster) publish() {
	if now := c.now; now != *c.view.Load() {
		c.view.Store(&now)
		c.set.changes.Wake()
	}
}

// look compares what the shards here say with the table, and returns what is new of the shards that are led from here.
func (c *cluster) look() []*announced {
	var changed []*announced
	self := c.set.o.Node
	for id, s := range c.set.shards.Load().All {
		if n := len(s.Members()); c.met[uint64(id)] != n {
			c.met[uint64(id)] = n
			for _, node := range memberNodes(s) {
				p, alive := c.now.alive.Get(ordered.Int(node))
				if !alive && node != self {
					s.Suspect(node)
				}
				if p.full {
					s.SetFull(node, true)
				}
				if n, ok := c.now.stretches.Get(ordered.Int(node)); ok {
					s.SetStretch(node, n)
				}
			}
		}
		status := s.Status()
		was, known := c.now.leaders.Get(id)
		switch {
		case !status.Serving && known && was.Node == self:
			c.set.host.Log.Info("lost shard leadership", "shard", uint64(id), "term", was.Term)
			c.now.leaders = c.now.leaders.Set(id, &announced{Leader: Leader{Node: -1, Term: was.Term}, sequence: was.sequence})
		case !status.Serving || known && was.Term > status.Term:
		case known && was.Node == self && was.Term == status.Term && slices.Equal(was.InSync, status.InSync):
		default:
			if !known || was.Node != self || was.Term != status.Term {
				c.set.host.Log.Info("became shard leader", "shard", uint64(id), "term", status.Term, "in sync", listNodes(status.InSync))
			}
			c.sequence++
			is := &announced{Leader: Leader{Shard: uint64(id), Node: self, Term: status.Term, InSync: status.InSync}, sequence: c.sequence}
			c.now.leaders = c.now.leaders.Set(id, is)
			changed = append(changed, is)
		}
	}
	return changed
}

// own are the announcements of all shards that are led from here.
func (c *cluster) own() []*announced {
	var all []*announced
	for _, a := range c.now.leaders.All {
		if a.Node == c.set.o.Node {
			all = append(all, a)
		}
	}
	return all
}

// expire marks the leaders that have stopped announcing themselves as offline. It counts rounds, not time, so that a pause of this
// process expires nothing.
func (c *cluster) expire() {
	for id, a := range c.now.leaders.All {
		if a.Node < 0 || a.Node == c.set.o.Node || a.Offline {
			continue
		}
		if c.unheard[uint64(id)]++; c.unheard[uint64(id)] > lapseAfter {
			lapsed := *a
			lapsed.Offline = true
			c.now.leaders = c.now.leaders.Set(id, &lapsed)
			delete(c.unheard, uint64(id))
		}
	}
}

// announce sends leader announcements to all reachable nodes.
func (c *cluster) announce(what []*announced) {
	note := encodeLeaders(c.leaving, c.full, what)
	for node := range c.now.alive.All {
		c.set.links.Tell(int32(node), noteLeaders, note)
	}
}

// leaderReport is another node's announcement of the shards that it leads.
type leaderReport struct {
	from    int32
	leaving bool
	full    bool
	leaders []*announced
}

func (t leaderReport) handle(c *cluster) {
	if p, alive := c.now.alive.Get(ordered.Int(t.from)); alive && (p.leaving != t.leaving || p.full != t.full) {
		if p.full != t.full {
			c.setPeerFull(t.from, t.full)
		}
		p.leaving, p.full = t.leaving, t.full
		c.now.alive = c.now.alive.Set(ordered.Int(t.from), p)
	}
	for _, is := range t.leaders {
		is.Node = t.from
		was, known := c.now.leaders.Get(ordered.Int(is.Shard))
		repeated := known && is.Node == was.Node && is.Term == was.Term && is.sequence == was.sequence
		fresh := !known || is.newer(was)
		if fresh || repeated {
			delete(c.unheard, is.Shard)
		}
		if fresh || repeated && was.Offline {
			c.now.leaders = c.now.leaders.Set(ordered.Int(is.Shard), is)
		}
	}
}

// newer reports whether a replaces was: the higher term wins, and within a term the leader's later announcement.
func (a *announced) newer(was *announced) bool {
	if a.Term != was.Term {
		return a.Term > was.Term
	}
	return a.Node == was.Node && a.sequence > was.sequence
}

// peerUp reports that a node is reachable.
type peerUp struct{ node int32 }

func (u peerUp) handle(c *cluster) {
	c.now.alive = c.now.alive.Set(ordered.Int(u.node), presence{since: c.set.host.Clock.Now()})
	c.now.gone = c.now.gone.Delete(ordered.Int(u.node))
	delete(c.refusals, u.node)
	for _, s := range c.set.shards.Load().All {
		s.Heard(u.node)
	}
	c.setPeerFull(u.node, false) // until it says otherwise
	c.set.links.Tell(u.node, noteLeaders, encodeLeaders(c.leaving, c.full, c.own()))
	c.set.host.Log.Info("peer is reachable", "peer", u.node)
}

// peerDown reports that a node is no longer reachable.
type peerDown struct{ node int32 }

func (d peerDown) handle(c *cluster) {
	c.now.alive = c.now.alive.Delete(ordered.Int(d.node))
	c.now.gone = c.now.gone.Set(ordered.Int(d.node), c.set.host.Clock.Now())
	for _, s := range c.set.shards.Load().All {
		s.Suspect(d.node)
		s.Unreachable(d.node)
	}
	c.set.host.Log.Warn("peer is unreachable", "peer", d.node)
}

// peerRejected reports that a peer rejected this node's handshake.
type peerRejected struct {
	node    int32
	reason  string
	oldCopy bool
}

func (r peerRejected) handle(c *cluster) {
	if strings.HasSuffix(r.reason, peer.NotYet) { // the links warn when that lasts
		return
	}
	if c.refusals[r.node] != r.reason {
		c.logRejection(r)
	}
	c.refusals[r.node] = r.reason
	self := c.self.Load()
	if !self.formed() && strings.Contains(r.reason, replaceCommand) && len(c.refusals) < len(c.set.o.peerNodes())-1 {
		c.missed.Set(r.reason)
		return
	}
	// One that is wrong itself cannot keep out a member of a cluster; the majority knows. But who has seen a later start of
	// this directory is right, and may be the only one: the others would take this node's votes for records that it lacks. So is who knows
	// that it was given up.
	if !self.formed() || r.oldCopy || strings.HasSuffix(r.reason, goneForGood) || len(c.refusals) > len(self.Controllers)/2 {
		c.refused.Set(r.reason)
		if self.formed() {
			c.set.fail(fmt.Errorf("the cluster rejected this node: %s", r.reason))
		}
	}
}

// leave announces that this node is shutting down, so that no leadership is transferred to it.
type leave struct{}

func (leave) handle(c *cluster) {
	c.leaving = true
	c.announce(c.own())
}
