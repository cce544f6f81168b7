package store

import (
	"slices"
	"time"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/datadir"
	"millrace/node/host"
	"millrace/node/store/internal/diskhealth"
)

const (
	// announceEvery is how often a node repeats the announcement of the shards that it leads.
	announceEvery = time.Second
	// expireAfterRounds is the number of announceEvery intervals after which a leader announcement expires unless it is
	// repeated. Expiry is needed because a node does not announce that it has stepped down or restarted, and a shard
	// without a quorum elects no successor.
	expireAfterRounds = 3
)

// cluster tracks which nodes are reachable and which shards they lead. One task owns it (run); other tasks read its
// view.
type cluster struct {
	set *Set
	// inbox receives events from the links and the set.
	inbox *host.Queue[clusterEvent]
	// self publishes the node's identity to the tasks that handle peer connections.
	self *host.Snapshot[datadir.Identity]
	view *host.Snapshot[clusterView]
	// disks publishes the measurements of the peers.
	disks *host.Snapshot[diskhealth.Reports]
	// refused is set to the reason when the cluster rejects this node.
	refused *host.Future[string]
	// lastingRejection is set to the reason when a member of a cluster has rejected this empty node for rejectionGrace.
	// Its catalog may be stale: see bootstrap.checkLastingRejection.
	lastingRejection *host.Future[string]
	// expectedBy names a member of an existing cluster that has dialled this empty node, and is not in its peer list.
	expectedBy *host.Future[string]
	// claimable is positive while a handshake from a cluster stops this node, and claimedBy names its sender (claims.go).
	claimable *host.Counter
	claimedBy *host.Future[string]
	// gate keeps the peers of other recoveries out.
	gate recoveryGate

	// Only the cluster task may access the remaining fields.
	current clusterView
	// topology selects the links. subscription and publisher are the two ends of the controller's view.
	topology     topology
	subscription subscription
	publisher    publisher
	refusals     rejections
	// warnedUnreachable is when the loss of each peer was last logged as a warning.
	warnedUnreachable map[int32]host.Instant
	// memberCounts is each shard's number of members when it was last given the state of its peers.
	memberCounts map[uint64]int
	// missedRounds counts, for each shard, the rounds since its leader's last announcement.
	missedRounds map[uint64]int
	sequence     uint64
	leaving      bool
	full         bool
	// impaired is set while this node is stalled or withdrawn.
	impaired bool
	// unregistered is set while this node waits for the catalog at its start, and so serves no client.
	unregistered bool
	// oneWay counts the rounds for which a peer has not dialled back. previousAddress is set if this node's address has
	// changed.
	oneWay          map[int32]int
	previousAddress string
	// addressRepeats counts the address messages to each peer since its link came up.
	addressRepeats map[int32]int
	// markedAsCopy is set while this task has marked the data directory as a refused copy (refused_copy.go).
	markedAsCopy bool
}

// clusterView is the immutable state that the cluster task publishes.
type clusterView struct {
	// alive are the reachable peers.
	alive ordered.Map[ordered.Int, peerState]
	// unreachableSince is when each unreachable peer lost its connection.
	unreachableSince ordered.Map[ordered.Int, host.Instant]
	leaders          ordered.Map[ordered.Int, *announcement]
	// stretches are the factors by which Raft timeouts are multiplied for peers with a long round trip (shard.Stretch).
	stretches ordered.Map[ordered.Int, int]
	// partialMesh is set while brokers keep only the links that they need (topology.go).
	partialMesh bool
}

// peerState describes a reachable node.
type peerState struct {
	// since is when the peer last became reachable.
	since host.Instant
	// linked is set while the link with the peer is up. Otherwise the state comes from a voter's view.
	linked  bool
	leaving bool
	full    bool
	disk    DiskCondition
	// unregistered is set while the peer says that it cannot serve clients yet. Only linked peers tell.
	unregistered bool
	// knows is the highest feature level that a linked peer supports.
	knows level.Level
}

// announcement is the newest known announcement of a shard's leader. Node is -1 if that leader was this node and has
// stepped down.
type announcement struct {
	Leader
	// sequence orders the announcements of one leader in one term.
	sequence uint64
	// former is derived locally, and not sent.
	former formerISR
}

// clusterEvent is an input of the cluster task, in which handle runs.
type clusterEvent interface{ handle(c *cluster) }

// newCluster creates the state of the cluster task. Events in its inbox wake w.
func newCluster(s *Set, w host.Waiter, self *datadir.Identity) *cluster {
	return &cluster{
		set: s, inbox: host.NewQueue[clusterEvent](s.host.Tasks, 1, w),
		self: host.NewSnapshot(s.host.Tasks, self), view: host.NewSnapshot(s.host.Tasks, &clusterView{}),
		refused: host.NewFuture[string](s.host.Tasks), lastingRejection: host.NewFuture[string](s.host.Tasks),
		disks: host.NewSnapshot(s.host.Tasks, &diskhealth.Reports{}), expectedBy: host.NewFuture[string](s.host.Tasks),
		claimable: host.NewCounter(s.host.Tasks), claimedBy: host.NewFuture[string](s.host.Tasks),
		refusals: rejections{}, warnedUnreachable: map[int32]host.Instant{},
		memberCounts: map[uint64]int{}, missedRounds: map[uint64]int{},
		addressRepeats: map[int32]int{}, topology: newTopology(self), subscription: subscription{source: -1},
	}
}

// startCluster starts the peer links, and the tasks for cluster state, broker sessions and discovery. hasEntries is set if
// the catalog has entries after its checkpoint.
func (s *Set) startCluster(hasEntries bool) error {
	identity := s.identity
	w, heartbeats, discoveryWaiter := s.host.Tasks.NewWaiter(), s.host.Tasks.NewWaiter(), s.host.Tasks.NewWaiter()
	s.cluster = newCluster(s, w, &identity)
	s.cluster.gate = newRecoveryGate(s, hasEntries)
	s.membership.discovery = newDiscovery(s.host.Tasks, discoveryWaiter)
	s.membership.announced = host.NewSnapshot(s.host.Tasks, new([]announcedAddress))
	s.leadership = &leadership{host: s.host, tasks: s.tasks, self: s.o.Node, shards: s.shards, changes: s.changes, others: s.cluster.view,
		leave: func() { s.cluster.inbox.Post(shutdownEvent{}) }, transfer: s.o.Transfer, demoted: s.demoted}
	s.space.Changed = func(full bool) { s.cluster.inbox.Post(fullDisk{full}) }
	s.heartbeats = host.NewQueue[heartbeat](s.host.Tasks, 1, heartbeats)
	s.expiredSessions = host.NewSnapshot(s.host.Tasks, new([]expiredSession))
	if err := s.membership.startLinks(); err != nil {
		return err
	}
	s.tasks.StartWith("leader-tracker", w, s.cluster.run)
	s.tasks.StartWith("broker-heartbeats", heartbeats, func(w host.Waiter) { newSessions(s).run(w) })
	s.tasks.StartWith("broker-discovery", discoveryWaiter, s.membership.runDiscovery)
	return nil
}

// formed publishes the identity of a node that has just become a cluster member, for use in later handshakes.
func (c *cluster) formed(identity datadir.Identity) {
	c.self.Store(&identity)
	c.set.links.SetSelf(c.hello())
}

// run handles events, announces local leaderships and publishes the view, until the node stops.
func (c *cluster) run(w host.Waiter) {
	c.set.changes.Add(w)
	var events []clusterEvent
	next := c.set.host.Clock.Now()
	for !c.set.tasks.Stopped() {
		if c.set.Alone() {
			w.Wait()
		} else {
			w.WaitUntil(min(next, c.publisher.due(&c.current)))
		}
		events, _ = c.inbox.Drain(events[:0])
		for i, e := range events {
			e.handle(c)
			events[i] = nil
		}
		c.unmarkIfRegistered()
		changed := c.scanLocalShards()
		now := c.set.host.Clock.Now()
		// A peer ignores the flags of a message that arrives before it has seen this node connect. So these flags are
		// announced in every round, even by a node that leads nothing.
		repeatFlags := now >= next && (c.full || c.impaired || c.unregistered)
		round := now >= next
		if round {
			changed = c.localAnnouncements()
			c.expire()
			c.announceAddress()
			c.revokeLostDirectories()
			next = c.set.links.Align(now.Add(announceEvery))
		}
		if len(changed) > 0 || repeatFlags {
			c.announce(changed)
		}
		c.updateRecoveries(round)
		c.updateTopology(round)
		c.sendView(now, round)
		c.publish()
	}
}

// publish makes the current view visible to other tasks and wakes them, if it has changed.
func (c *cluster) publish() {
	if now := c.current; now != *c.view.Load() {
		c.view.Store(&now)
		c.set.changes.Wake()
	}
}

// scanLocalShards updates the view from the status of the local shards, and returns the local leaderships that are new
// or have a new ISR. Shards that are new or whose member count has changed also learn which peers are unreachable, full
// or distant.
func (c *cluster) scanLocalShards() []*announcement {
	var changed []*announcement
	self := c.set.o.Node
	for id, s := range c.set.shards.Load().All {
		if n := len(s.Members()); c.memberCounts[uint64(id)] != n {
			c.memberCounts[uint64(id)] = n
			c.topology.outdated = true
			for _, node := range memberNodes(s) {
				p, alive := c.current.alive.Get(ordered.Int(node))
				if (!alive && node != self) || p.disk.Down() {
					s.Suspect(node)
				}
				if p.full {
					s.SetFull(node, true)
				}
				if n, ok := c.current.stretches.Get(ordered.Int(node)); ok {
					s.SetStretch(node, n)
				}
			}
		}
		status := s.Status()
		previous, known := c.current.leaders.Get(id)
		switch {
		case !status.Serving && known && previous.Node == self:
			c.set.host.Log.Info("lost shard leadership", "shard", uint64(id), "term", previous.Term)
			c.setLeader(id, announcement{Node: -1, Term: previous.Term, sequence: previous.sequence})
		case !status.Serving || (known && previous.Term > status.Term):
		case known && previous.Node == self && previous.Term == status.Term && slices.Equal(previous.InSync, status.InSync):
		default:
			if !known || previous.Node != self || previous.Term != status.Term {
				c.set.host.Log.Info("became shard leader",
					"shard", uint64(id), "term", status.Term, "in sync", catalog.ListNodes(status.InSync))
			}
			c.sequence++
			current := &announcement{
				Shard: uint64(id), Node: self, Term: status.Term, InSync: status.InSync, sequence: c.sequence,
			}
			c.setLeader(id, *current)
			changed = append(changed, current)
		}
	}
	return changed
}

// localAnnouncements returns the announcements of all shards that this node leads.
func (c *cluster) localAnnouncements() []*announcement {
	var all []*announcement
	for _, a := range c.current.leaders.All {
		if a.Node == c.set.o.Node {
			all = append(all, a)
		}
	}
	return all
}

// expire marks the leaders that have stopped announcing themselves as offline. It counts rounds, not time, so that a
// pause of this process expires nothing.
func (c *cluster) expire() {
	for id, a := range c.current.leaders.All {
		if c.vouchedFor(a) {
			c.setOffline(a, false) // it may have expired while a link with its node was failing
			continue
		}
		if a.Node < 0 || a.Node == c.set.o.Node || a.Offline {
			continue
		}
		c.missedRounds[uint64(id)]++
		if c.missedRounds[uint64(id)] > expireAfterRounds {
			c.setOffline(a, true)
		}
	}
}

// setOffline expires or renews an announcement of the view.
func (c *cluster) setOffline(a *announcement, offline bool) {
	delete(c.missedRounds, a.Shard)
	if a.Offline != offline {
		updated := *a
		updated.Offline = offline
		c.current.leaders = c.current.leaders.Set(ordered.Int(a.Shard), &updated)
	}
}

// flags returns what this node announces about itself.
func (c *cluster) flags() (flags nodeFlags) {
	if c.leaving || c.impaired {
		flags |= flagLeaving
	}
	if c.full {
		flags |= flagFull
	}
	if c.unregistered {
		flags |= flagUnregistered
	}
	return flags
}

// announce sends leader announcements to all linked nodes.
func (c *cluster) announce(what []*announcement) {
	message := encodeLeaders(c.flags(), what)
	for node, p := range c.current.alive.All {
		if p.linked {
			c.set.links.Tell(int32(node), messageLeaders, message)
		}
	}
}

// leaderReport is another node's announcement of the shards that it leads.
type leaderReport struct {
	from    int32
	flags   nodeFlags
	leaders []*announcement
}

func (t leaderReport) handle(c *cluster) {
	was, alive := c.current.alive.Get(ordered.Int(t.from))
	p := was
	p.leaving, p.full, p.unregistered = t.flags&flagLeaving != 0, t.flags&flagFull != 0, t.flags&flagUnregistered != 0
	if alive && p != was {
		if p.full != was.full {
			c.setPeerFull(t.from, p.full)
		}
		if p.leaving && !was.leaving {
			c.wakeShards(t.from, was)
		}
		c.current.alive = c.current.alive.Set(ordered.Int(t.from), p)
	}
	for _, current := range t.leaders {
		current.Node = t.from
		c.recordLeader(current)
	}
}

// recordLeader takes an announcement into the view unless a newer one is known. A repeated one postpones its expiry.
func (c *cluster) recordLeader(current *announcement) {
	previous, known := c.current.leaders.Get(ordered.Int(current.Shard))
	repeated := known && current.Node == previous.Node && current.Term == previous.Term &&
		current.sequence == previous.sequence
	fresh := !known || current.newer(previous)
	if fresh || repeated {
		delete(c.missedRounds, current.Shard)
	}
	if fresh || (repeated && previous.Offline) {
		c.setLeader(ordered.Int(current.Shard), *current)
	}
}

// newer reports whether a supersedes previous: the higher term wins, and within a term the leader's later announcement.
func (a *announcement) newer(previous *announcement) bool {
	if a.Term != previous.Term {
		return a.Term > previous.Term
	}
	return a.Node == previous.Node && a.sequence > previous.sequence
}

// shutdownEvent announces that this node is shutting down, so that no leadership is transferred to it.
type shutdownEvent struct{}

func (shutdownEvent) handle(c *cluster) {
	c.leaving = true
	c.announce(c.localAnnouncements())
}

// unregisteredEvent announces whether this node waits for the catalog, so that it gets no partitions to lead meanwhile.
type unregisteredEvent bool

func (e unregisteredEvent) handle(c *cluster) {
	c.unregistered = bool(e)
	c.announce(c.localAnnouncements())
}
