package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/shard/internal/hosted"
	"millrace/wal"
)

// replicator sends a leader's entries to its followers. It decides how many may be in flight (flow.go), whether their
// payloads take a link or the bucket (route.go), what a follower with a full disk or a long lag gets instead
// (full_disk.go, catch_up.go), and how far producers are slowed down for a follower (throttle.go).
type replicator struct {
	*raftState
	// partitions and admitter are only queried.
	partitions *hosted.Partitions
	admitter   *hosted.Admitter
	routing    routing
	throttle   throttle
}

// reset discards the state of a leader that has stepped down.
func (r *replicator) reset() {
	for _, m := range r.tracker.peers {
		m.flow, m.progress, m.awaited, m.viaBucket = sendWindow{}, rateMeter{}, false, false
	}
	r.throttle, r.routing = throttle{}, routing{}
}

// endTurn forgets which entries were offered to the relay in this turn.
func (r *replicator) endTurn() {
	clear(r.routing.offers)
	r.routing.offers = r.routing.offers[:0]
}

// neededInSync returns the smallest ISR with which all partitions accept writes.
func (r *replicator) neededInSync() int { return max(r.tracker.majority(), r.partitions.MinInSync()) }

// transmit passes an append and its payloads to the transport, and returns the size of its entries. If the append is
// dropped or withheld (full_disk.go), it reports the follower to Raft as unreachable. payload, if not empty, is the
// send window's copy of the payload of the only entry.
func (r *replicator) transmit(m *raftpb.Message, payload []byte) (bytes int, ok bool) {
	var carried []OutgoingPayload
	if r.withholds(m) {
		r.node.ReportUnreachable(m.GetTo())
		return 0, false
	}
	for _, e := range m.GetEntries() {
		c, ok := r.window.carried(e)
		if !ok { // the entry was superseded, or has left the window
			r.node.ReportUnreachable(m.GetTo())
			return 0, false
		}
		bytes += len(e.GetData()) + max(c.Payload.Size(), c.At.Size())
		switch {
		case len(m.GetContext()) > 0: // the follower downloads the payload
			c = OutgoingPayload{}
		case len(payload) > 0:
			c = OutgoingPayload{Payload: wal.Payload{Parts: [][]byte{payload}}}
		}
		carried = append(carried, c)
	}
	if r.o.Peers.Send(r.id, r.tracker.node(m.GetTo()), m, carried) {
		return bytes, true
	}
	r.node.ReportUnreachable(m.GetTo())
	return 0, false
}
