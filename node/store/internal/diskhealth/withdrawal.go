package diskhealth

import (
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/shard"
	"millrace/node/store/internal/readindex"
)

// withdrawal decides when a node refuses clients and lets itself be fenced. It belongs to the disk monitor's task.
type withdrawal struct {
	monitor *Monitor
	active  bool
	// missing are the catalog indexes that a peer has applied and this node has not, the oldest first.
	missing []missingIndex
	// sampled is the sum of the sampling intervals. Unlike the clock, it stands still while the process is paused.
	sampled time.Duration
	// read is the read index that must complete before the node returns, or nil.
	read *readindex.Read
}

// missingIndex is a catalog index, and the value of withdrawal.sampled when a peer first reported it.
type missingIndex struct {
	index uint64
	since time.Duration
}

// lag returns for how long the oldest change that a peer has applied is missing from the local image.
func (w *withdrawal) lag(local, peer uint64, interval time.Duration) time.Duration {
	w.sampled += interval
	w.missing = slices.DeleteFunc(w.missing, func(m missingIndex) bool { return m.index <= local })
	newest, lag := local, time.Duration(0)
	if n := len(w.missing); n > 0 {
		newest, lag = w.missing[n-1].index, w.sampled-w.missing[0].since
	}
	if peer > newest && lag < w.monitor.o.StallTimeout { // the second condition limits the list
		w.missing = append(w.missing, missingIndex{peer, w.sampled})
	}
	return lag
}

// update returns the new state.
func (w *withdrawal) update(stalled bool, peers peerDisks, interval time.Duration) (stale, withdrawn bool) {
	m, peerIndex := w.monitor, peers.index
	image, hasController := m.node.Catalog(), m.node.Controller() >= 0
	// Without a controller no node can catch up, and each serves what it has.
	if !hasController || !m.node.Registered(image) {
		w.missing = nil
	}
	stale = w.lag(image.Index, peerIndex, interval) >= m.o.StallTimeout
	stale = stale || m.parts.Metadata.Status().Cause == shard.Diverged // the indexes of another history prove nothing
	behind := image.Index < peerIndex
	switch {
	case stale:
		w.active, w.read = true, nil
	case stalled:
		// If the others have no quorum, the metadata cannot change, and clients have nowhere better to go.
		othersServe := m.othersHaveQuorum(peers.hung)
		w.active, w.read = othersServe || (w.active && behind), nil
	case w.active:
		w.active = (hasController || m.othersHaveQuorum(nil)) && !w.caughtUp()
	}
	return stale, w.active
}

// caughtUp reports whether the local image has everything that was committed when the fault ended.
func (w *withdrawal) caughtUp() bool {
	if w.read == nil {
		w.read = readindex.Begin(w.monitor.parts.Metadata, w.monitor.host.Clock, nil)
	}
	if !w.read.Confirmed() {
		return false
	}
	w.read = nil
	return true
}

// othersHaveQuorum reports whether a majority of the catalog's voters are peers that are connected, and neither stalled,
// shutting down nor among hung.
func (m *Monitor) othersHaveQuorum(hung []int32) bool {
	voters, working := 0, 0
	for _, member := range m.parts.Metadata.Members() {
		if member.Learner {
			continue
		}
		voters++
		if m.node.PeerWorks(member.Node) && !slices.Contains(hung, member.Node) {
			working++
		}
	}
	return working > voters/2
}

// Suppresses reports whether a Raft message must not be sent. Heartbeats, their responses and campaigns need no disk. A
// stalled node could otherwise keep or win a leadership in which it applies nothing, or keep a leader in office that
// cannot commit without it. Without them, its shards recover as after a crash.
func (d *State) Suppresses(kind raftpb.MessageType) bool {
	return d.Down() && kind != raftpb.MsgTimeoutNow // which completes a leadership transfer
}
