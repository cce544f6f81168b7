package store

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/node/ordered"
	"millrace/node/shard"
)

// withdrawal decides when a node refuses clients and lets itself be fenced. It belongs to the disk monitor's task.
type withdrawal struct {
	set    *Set
	active bool
	// target is a catalog index that a peer has applied, and lag for how long this node has not.
	target uint64
	lag    time.Duration
	// read is the read index that must complete before the node returns, or nil.
	read *shard.Pending
}

// update returns the new state.
func (w *withdrawal) update(stalled bool, peers peerDisks, interval time.Duration) (stale, withdrawn bool) {
	s, peerIndex := w.set, peers.index
	image, hasController := s.Catalog(), s.Controller() >= 0
	own, listed := image.Broker(s.o.Node)
	registered := listed && own.Incarnation == s.identity.Incarnation
	w.lag += interval
	// Without a controller no node can catch up, and each serves what it has.
	if image.Index >= w.target || !hasController || !registered {
		w.target, w.lag = peerIndex, 0
	}
	stale = w.lag >= s.o.StallTimeout
	behind := image.Index < peerIndex
	switch {
	case stale:
		w.active, w.read = true, nil
	case stalled:
		// If the others have no quorum, the metadata cannot change, and clients have nowhere better to go.
		othersServe := s.othersHaveQuorum(peers.hung)
		w.active, w.read = othersServe || (w.active && behind), nil
	case w.active:
		w.active = (hasController || s.othersHaveQuorum(nil)) && !w.caughtUp()
	}
	return stale, w.active
}

// caughtUp reports whether the local image has everything that was committed when the fault ended.
func (w *withdrawal) caughtUp() bool {
	if w.read == nil {
		w.read = w.set.catalog.PostReadIndex()
	}
	result, done := w.read.Try()
	if done {
		w.read = nil
	}
	return done && result.Error == wire.ErrNone
}

// othersHaveQuorum reports whether a majority of the catalog's voters are peers that are connected, and neither stalled,
// shutting down nor among hung.
func (s *Set) othersHaveQuorum(hung []int32) bool {
	voters, working := 0, 0
	for _, m := range s.catalog.Members() {
		if m.Learner {
			continue
		}
		voters++
		p, alive := s.cluster.view.Load().alive.Get(ordered.Int(m.Node))
		if alive && !p.leaving && !slices.Contains(hung, m.Node) {
			working++
		}
	}
	return working > voters/2
}

// suppresses reports whether a Raft message must not be sent. Heartbeats, their responses and campaigns need no disk. A
// stalled node could otherwise keep or win a leadership in which it applies nothing, or keep a leader in office that
// cannot commit without it. Without them, its shards recover as after a crash.
func (d *DiskState) suppresses(kind raftpb.MessageType) bool {
	return d.down() && kind != raftpb.MsgTimeoutNow // which completes a leadership transfer
}
