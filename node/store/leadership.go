package store

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
)

const (
	// minReachableTime is how long a preferred leader must have been reachable before leadership returns to it.
	minReachableTime = 3 * time.Second
	// handOverEvery is how often StepDown retries leadership transfers.
	handOverEvery = 100 * time.Millisecond
	// startupPoll is how long a starting node waits for the catalog before it gives up its leaderships, and again.
	startupPoll = 500 * time.Millisecond
	// transferRetry is how often a request for a leadership transfer is repeated, and its timeout.
	transferRetry = time.Second
	// selfFenceTimeout limits how long StepDown waits for the catalog to fence this broker.
	selfFenceTimeout = 2 * time.Second
)

// leadership transfers the leadership of shards from this node to its peers. It exists only on a node with peer links.
type leadership struct {
	host    host.Host
	tasks   *background.Tasks
	self    int32
	shards  *host.Snapshot[shardMap]
	changes *host.Watchers
	// others is the cluster task's view of the peers.
	others *host.Snapshot[clusterView]
	// leave announces to the peers that they must not transfer leadership to this node.
	leave func()
	// demoted is Set.demoted.
	demoted func(node int32) bool
	// transfer is Options.Transfer.
	transfer func(*shard.Shard, int32)
}

// prefer transfers each shard that this node leads, except those in kept, to its preferred leader. That node must be in
// sync and reachable, and not fenced, demoted, full, catching up or shutting down. It runs periodically, so that a
// restarted node regains its leaderships.
func (l *leadership) prefer(image *catalog.Image, kept []uint64, catchingUp []int32) {
	fenced := fencedBrokers(image)
	for id, shard := range l.shards.Load().All {
		if slices.Contains(kept, uint64(id)) {
			continue
		}
		listed, ok := image.Shard(uint64(id))
		if ok && slices.Contains(catchingUp, listed.Preferred) {
			continue
		}
		if ok && l.demoted(listed.Preferred) {
			continue
		}
		eligible := ok && listed.Preferred != l.self && !slices.Contains(fenced, listed.Preferred)
		if eligible && !l.full(listed.Preferred) && l.canTransfer(shard, listed.Preferred, minReachableTime) {
			l.host.Log.Info("transferring leadership to the preferred leader", "shard", uint64(id), "node", listed.Preferred)
			l.transfer(shard, listed.Preferred)
		}
	}
}

// transferOffFullDisk transfers the leadership of all shards but the catalog to in-sync peers with free space. It is
// called while the local disk is nearly full.
func (l *leadership) transferOffFullDisk() {
	for id, shard := range l.shards.Load().All {
		for _, node := range shard.Status().InSync {
			if id != 0 && node != l.self && !l.full(node) && l.canTransfer(shard, node, time.Second) {
				l.host.Log.Info("disk nearly full; transferring leadership", "shard", uint64(id), "node", node)
				l.transfer(shard, node)
				break
			}
		}
	}
}

// full reports whether a peer has announced that its disk is nearly full.
func (l *leadership) full(node int32) bool {
	p, alive := l.others.Load().alive.Get(ordered.Int(node))
	return alive && p.full
}

// canTransfer reports whether this node leads a shard and node can take it over: it is in sync, is not shutting down,
// can serve its clients, and has been reachable for minReachable.
func (l *leadership) canTransfer(shard *shard.Shard, node int32, minReachable time.Duration) bool {
	status := shard.Status()
	if !status.Serving || !slices.Contains(status.InSync, node) || l.cannotServe(shard, node) {
		return false
	}
	p, alive := l.others.Load().alive.Get(ordered.Int(node))
	return alive && !p.leaving && l.host.Clock.Now().Sub(p.since) >= minReachable
}

// cannotServe reports whether a peer would lead a shard without serving its clients. The catalog has none.
func (l *leadership) cannotServe(shard *shard.Shard, node int32) bool {
	p, _ := l.others.Load().alive.Get(ordered.Int(node))
	return p.unregistered && shard.ID() != 0
}

// StepDown prepares a graceful shutdown. It transfers every leadership that another replica can take, and has the
// catalog fence this node so that clients go elsewhere. It returns when no transferable leadership is left, or at the
// deadline.
func (s *Set) StepDown(deadline host.Instant) {
	if s.Alone() {
		return
	}
	// Of two replicas, the other can lead only after this one has released its grant.
	s.awaitGrants(deadline, func(p pairView) bool { return p.grant.Holder == p.own })
	s.leaving.Add(1)
	s.leadership.leave()
	s.leadership.handOverAll(deadline)
	// It then needs this replica's acknowledgements until it has claimed the grant itself.
	s.awaitGrants(deadline, func(p pairView) bool { return p.grant.Holder == 0 })
	if own, ok := s.Catalog().Broker(s.o.Node); ok && !own.Fenced {
		fence := catalog.FenceBroker{Node: s.o.Node, Epoch: own.Epoch, Fenced: true}
		s.Change(fence, min(deadline, s.peers.Deadline(selfFenceTimeout)))
	}
}

// resign starts to transfer the leadership of each shard with partitions that a peer can take over. It is for a node
// that serves no clients.
func (l *leadership) resign() {
	for id, shard := range l.shards.Load().All {
		if able := l.successors(shard); id != 0 && len(able) > 0 {
			l.transfer(shard, able[int(id)%len(able)])
		}
	}
}

// successors returns the peers that can take over a shard from this node.
func (l *leadership) successors(shard *shard.Shard) (able []int32) {
	for _, node := range shard.Status().InSync {
		if node != l.self && l.canTransfer(shard, node, 0) {
			able = append(able, node)
		}
	}
	return able
}

// handOverAll transfers leaderships until none is left that a peer could take, or until the deadline.
func (l *leadership) handOverAll(deadline host.Instant) {
	w := l.host.Tasks.NewWaiter()
	l.changes.Add(w)
	defer l.changes.Remove(w)
	next := l.host.Clock.Now()
	for !l.tasks.Stopped() {
		again := l.host.Clock.Now() >= next
		if again {
			next = l.host.Clock.Now().Add(handOverEvery)
		}
		if left := l.handOver(again); left == 0 {
			return
		}
		if l.host.Clock.Now() >= deadline {
			return
		}
		w.WaitUntil(min(next, deadline))
	}
}

// handOver returns the number of shards that this node leads and a peer could take over. With ask it also starts their
// transfers, spread over the eligible peers.
func (l *leadership) handOver(ask bool) int {
	left := 0
	for id, shard := range l.shards.Load().All {
		able := l.successors(shard)
		if len(able) == 0 {
			continue
		}
		left++
		if ask {
			l.transfer(shard, able[int(id)%len(able)])
		}
	}
	return left
}

// ElectPreferred makes a partition's first replica the leader of its shard, and so of all partitions in that shard.
// Errors: ELECTION_NOT_NEEDED if it already leads, PREFERRED_LEADER_NOT_AVAILABLE if it is unreachable, out of sync
// or demoted, REQUEST_TIMED_OUT.
func (s *Set) ElectPreferred(t *catalog.Topic, index int, deadline host.Instant) (wire.ErrorCode, string) {
	id := t.Partitions[index].Shard
	preferred := t.Partitions[index].Replicas[0]
	w := s.host.Tasks.NewWaiter()
	s.changes.Add(w)
	defer s.changes.Remove(w)
	var asked host.Instant
	for first := true; ; first = false {
		leader, ok := s.Leader(id)
		ask := first || s.host.Clock.Now().Sub(asked) >= transferRetry
		if ask {
			asked = s.host.Clock.Now()
		}
		switch {
		case ok && leader.Node == preferred && first:
			return wire.ErrElectionNotNeeded, fmt.Sprintf("node %d is already the leader of the partition", preferred)
		case ok && leader.Node == preferred:
			return wire.ErrNone, ""
		case ok && (!slices.Contains(leader.InSync, preferred) || !s.Alive(preferred)):
			return wire.ErrPreferredLeaderNotAvailable, fmt.Sprintf("node %d is not in sync", preferred)
		case s.demoted(preferred):
			return wire.ErrPreferredLeaderNotAvailable, fmt.Sprintf("node %d is demoted", preferred)
		case ok && ask && leader.Node == s.o.Node:
			s.Transfer(id, preferred)
		case ok && ask:
			s.askTransfer(leader.Node, id, preferred)
		}
		if s.host.Clock.Now() >= deadline || s.tasks.StoppedOrFailed() {
			return wire.ErrRequestTimedOut, "the preferred leader did not take over in time"
		}
		w.WaitUntil(min(deadline, s.host.Clock.Now().Add(handOverEvery)))
	}
}

// Transfer starts to transfer the leadership of a shard from this node to another, unless that cannot serve clients.
func (s *Set) Transfer(id uint64, to int32) {
	shard, hosted := s.shards.Load().Get(ordered.Int(id))
	if hosted && (s.leadership == nil || !s.leadership.cannotServe(shard, to)) {
		s.o.Transfer(shard, to)
	}
}

// encodeTransfer encodes the request of peercall.Transfer: a shard, and the node that is to lead it.
func encodeTransfer(shard uint64, to int32) []byte {
	return binary.AppendVarint(binary.AppendUvarint([]byte{peercall.Version}, shard), int64(to))
}

func (h handler) serveTransfer(request []byte) error {
	s := h.set
	f := peercall.FieldsOf(request)
	if f.Byte() != peercall.Version {
		return peercall.ErrMalformed
	}
	shard, to := f.Unsigned(), f.Int32()
	if err := f.Done(); err != nil {
		return err
	}
	s.Transfer(shard, to)
	return nil
}
