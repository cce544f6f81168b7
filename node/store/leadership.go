package store

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
)

const (
	// settled is how long a node must have been there before leadership goes back to it.
	settled = 3 * time.Second
	// handOverEvery is how often StepDown tries to move a leadership that has not moved.
	handOverEvery = 100 * time.Millisecond
	// giveWayEvery is how often a node that waits for its catalog looks whether it ever can serve clients.
	giveWayEvery = 500 * time.Millisecond
	// electAgain is how often ElectPreferred asks the leader again.
	electAgain = time.Second
	// fenceSelf is how long StepDown waits until the catalog shows the node no more.
	fenceSelf = 2 * time.Second
)

// leadership moves the leadership of shards from this node to others. Only a cluster of several nodes has one.
type leadership struct {
	*tasks
	self    int32
	shards  *host.Snapshot[running]
	changes *host.Watchers
	// others is what is known of the other nodes.
	others *host.Snapshot[view]
	// leave tells the other nodes that this one is not to lead.
	leave func()
	// transfer is Options.Transfer.
	transfer func(*shard.Shard, int32)
}

// prefer gives the leadership of shards that another node should lead to that one, when it is there, in sync and
// not about to stop. It is repeated now and then, so that leadership goes back after a node has returned.
func (l *leadership) prefer(image *catalog.Image, kept []uint64) {
	fenced := fencedBrokers(image)
	for id, shard := range l.shards.Load().All {
		if slices.Contains(kept, uint64(id)) {
			continue
		}
		made, ok := image.Shard(uint64(id))
		if ok && made.Preferred != l.self && !slices.Contains(fenced, made.Preferred) && !l.full(made.Preferred) && l.may(shard, made.Preferred, settled) {
			l.host.Log.Info("transferring leadership to the preferred leader", "shard", uint64(id), "node", made.Preferred)
			l.transfer(shard, made.Preferred)
		}
	}
}

// moveAway gives the leadership of what is led here to nodes whose disk has room, when this one's has none.
func (l *leadership) moveAway() {
	for id, shard := range l.shards.Load().All {
		for _, node := range shard.Status().InSync {
			if id != 0 && node != l.self && !l.full(node) && l.may(shard, node, time.Second) {
				l.host.Log.Info("disk nearly full; transferring leadership", "shard", uint64(id), "node", node)
				l.transfer(shard, node)
				break
			}
		}
	}
}

// full says whether the disk of another node is nearly full.
func (l *leadership) full(node int32) bool {
	p, alive := l.others.Load().alive.Get(ordered.Int(node))
	return alive && p.full
}

// may says whether a shard that is led from here can be led by another node, which has been there for some time.
func (l *leadership) may(shard *shard.Shard, node int32, there time.Duration) bool {
	status := shard.Status()
	if !status.Serving || !slices.Contains(status.InSync, node) {
		return false
	}
	p, alive := l.others.Load().alive.Get(ordered.Int(node))
	return alive && !p.leaving && l.host.Clock.Now().Sub(p.since) >= there
}

// StepDown prepares a graceful shutdown. It transfers every leadership that another replica can take, and has the catalog fence
// this node so that clients go elsewhere. It returns when no transferable leadership is left, or at the deadline.
func (s *Set) StepDown(deadline host.Instant) {
	if s.Alone() {
		return
	}
	s.leaving.Add(1)
	s.leadership.leave()
	s.leadership.handOverAll(deadline)
	if own, ok := s.Catalog().Broker(s.o.Node); ok && !own.Fenced {
		fence := catalog.FenceBroker{Node: s.o.Node, Epoch: own.Epoch, Fenced: true}
		s.Change(fence, min(deadline, s.host.Clock.Now().Add(fenceSelf)))
	}
}

// giveWay has others lead what this node leads, which can serve no client: it has lost a part of the catalog.
func (l *leadership) giveWay() {
	if l.handOver(true) > 0 {
		l.leave()
	}
}

// handOverAll returns when nothing is led here any more that others could lead, or at the deadline.
func (l *leadership) handOverAll(deadline host.Instant) {
	w := l.host.Tasks.NewWaiter()
	l.changes.Add(w)
	defer l.changes.Remove(w)
	next := l.host.Clock.Now()
	for !l.stopped() {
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

// handOver asks every shard that is led from here to go to another node, if there is one, and returns how many do not
// have gone. Those of a node spread over all that can take them.
func (l *leadership) handOver(ask bool) int {
	left := 0
	for id, shard := range l.shards.Load().All {
		var able []int32
		for _, node := range shard.Status().InSync {
			if node != l.self && l.may(shard, node, 0) {
				able = append(able, node)
			}
		}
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

// ElectPreferred makes the first of a partition's replicas lead it, and with it all partitions of its shard. Errors:
// ELECTION_NOT_NEEDED when it does already, PREFERRED_LEADER_NOT_AVAILABLE when it cannot, REQUEST_TIMED_OUT.
func (s *Set) ElectPreferred(t *catalog.Topic, index int, deadline host.Instant) (wire.ErrorCode, string) {
	id := t.Partitions[index].Shard
	preferred := t.Partitions[index].Replicas[0]
	w := s.host.Tasks.NewWaiter()
	s.changes.Add(w)
	defer s.changes.Remove(w)
	var asked host.Instant
	for first := true; ; first = false {
		leader, ok := s.Leader(id)
		ask := first || s.host.Clock.Now().Sub(asked) >= electAgain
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
		case ok && ask && leader.Node == s.o.Node:
			s.Transfer(id, preferred)
		case ok && ask:
			s.askTransfer(leader.Node, id, preferred)
		}
		if s.host.Clock.Now() >= deadline || s.over() {
			return wire.ErrRequestTimedOut, "the preferred leader did not take over in time"
		}
		w.WaitUntil(min(deadline, s.host.Clock.Now().Add(handOverEvery)))
	}
}

// Transfer gives a shard that is led from here to another node.
func (s *Set) Transfer(id uint64, to int32) {
	if shard, here := s.shards.Load().Get(ordered.Int(id)); here {
		s.o.Transfer(shard, to)
	}
}

// encodeTransfer writes the question of callTransfer: a shard, and the node that is to lead it. Its answer is empty.
func encodeTransfer(shard uint64, to int32) []byte {
	return binary.AppendVarint(binary.AppendUvarint([]byte{noteVersion}, shard), int64(to))
}

func (h handler) serveTransfer(request []byte) error {
	s := h.set
	f := fieldsOf(request)
	if f.Byte() != noteVersion {
		return errNote
	}
	shard, to := f.Unsigned(), f.Int32()
	if err := f.done(); err != nil {
		return err
	}
	s.Transfer(shard, to)
	return nil
}
