package store

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/peer"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/wal"
)

// The kinds of calls between nodes. Numbers are never given twice. Those from callFill on are of filling.
const (
	callIntroduce  = 1  // formation: an introduction for an introduction
	callPropose    = 2  // a command for the catalog's leader: see forward.go
	callTransfer   = 3  // a shard to be handed to the node that asks
	callQuorum     = 4  // what the catalog's leader knows of its replicas
	callAdopted    = 5  // whether the partitions of a topic are there: see await.go
	callPositions  = 6  // where partitions start and end: see positions.go
	callLevel      = 7  // the newest level that the program knows: see level.go
	callAdmit      = 8  // an empty node to be taken in: see join.go
	callConfChange = 9  // votes of the catalog to be given and taken: see votes.go
	callMoves      = 16 // those from here on are of moves: see move_wire.go
	callMovesEnd   = 24
	callFill       = 32
	callFillEnd    = 40
	// FirstCall is the first kind that SetOptions.Serve answers.
	FirstCall = 64
)

// ErrUnknownCall says that this release does not know calls of a kind.
var ErrUnknownCall = errors.New(unknownCall + " this kind")

// unknownCall begins that sentence in all releases.
const unknownCall = "this release does not know calls of"

// The kinds of notes between nodes.
const (
	noteLeaders   = 1
	noteHeartbeat = 2
	noteAddress   = 3
)

// handler is what the links call. It owns nothing: what it hears goes to the shards and to the cluster's task.
type handler struct{ set *Set }

// Admit implements peer.Handler.
func (h handler) Admit(hello peer.Hello) error {
	s := h.set
	return s.membership.discovery.admit(hello, admit(s.cluster.self.Load(), s.o.peerNodes(), s.Catalog(), hello))
}

// Receive implements peer.Handler. Messages for shards that do not run here are dropped: they start when the catalog says
// so, and raft sends again.
func (h handler) Receive(from int32, m peer.Message) {
	to, ok := h.set.shards.Load().Get(ordered.Int(m.Shard))
	if !ok || guest(from) {
		return
	}
	speaks := func(member shard.Member) bool {
		return member.Replica == m.Raft.GetFrom() && (member.Node == from || member.Node < 0)
	}
	known := slices.ContainsFunc(to.Members(), speaks)
	if !known && m.Shard == 0 { // the leader may have come while this node was away
		known = slices.ContainsFunc(h.set.membership.knownReplicas(), speaks)
	}
	if !known { // a node speaks for its own replicas only
		return
	}
	var payloads []wal.Payload
	if m.Raft.GetType() == raftpb.MsgApp { // the links have a place for one beside every entry
		payloads = make([]wal.Payload, len(m.Payloads))
		for i, p := range m.Payloads {
			payloads[i] = wal.Payload{Parts: p.Parts, Sums: p.Sums, Holds: p.Holds}
		}
	}
	to.Receive(m.Raft, payloads)
}

// Serve implements peer.Handler.
func (h handler) Serve(from int32, kind uint8, request []byte) ([]host.Part, func(), error) {
	switch {
	case kind == callAdmit:
		answer, err := h.serveAdmit(from, request)
		return []host.Part{{Bytes: answer}}, nil, err
	case guest(from):
		return nil, nil, errors.New("a node outside the cluster may send only join requests")
	case kind == callIntroduce:
		if _, err := decodeIntroduction(request); err != nil {
			return nil, nil, err
		}
		return []host.Part{{Bytes: introduce(h.set.cluster.self.Load(), &h.set.o)}}, nil, nil
	case kind == callPropose:
		answer, err := h.servePropose(request)
		return []host.Part{{Bytes: answer}}, nil, err
	case kind == callQuorum:
		answer, err := h.serveQuorum()
		return []host.Part{{Bytes: answer}}, nil, err
	case kind >= callMoves && kind < callMovesEnd:
		return h.serveMove(kind, request)
	case kind >= callFill && kind < callFillEnd:
		return h.serveFill(kind, request)
	case kind == callAdopted:
		answer, err := h.serveAdopted(request)
		return []host.Part{{Bytes: answer}}, nil, err
	case kind == callPositions:
		answer, err := h.servePositions(request)
		return []host.Part{{Bytes: answer}}, nil, err
	case kind == callConfChange:
		answer, err := h.serveConfChange(request)
		return []host.Part{{Bytes: answer}}, nil, err
	case kind == callLevel:
		return []host.Part{{Bytes: h.serveLevel()}}, nil, nil
	case kind == callTransfer:
		return nil, nil, h.serveTransfer(request)
	case kind >= FirstCall && h.set.o.Serve != nil:
		answer, err := h.set.o.Serve(kind, request)
		return []host.Part{{Bytes: answer}}, nil, err
	}
	return nil, nil, fmt.Errorf("%w: %d", ErrUnknownCall, kind)
}

// Told implements peer.Handler.
func (h handler) Told(from int32, kind uint8, note []byte) {
	if guest(from) {
		return
	}
	var err error
	switch kind {
	case noteLeaders:
		var t leaderReport
		if t.leaving, t.full, t.leaders, err = decodeLeaders(note); err == nil {
			t.from = from
			h.set.cluster.inbox.Post(t)
		}
	case noteHeartbeat:
		var b beat
		if b, err = decodeBeat(note); err == nil {
			b.node, b.at = from, h.set.host.Clock.Now()
			h.set.beats.Post(b)
		}
	case noteAddress:
		var n addressNote
		if n, err = decodeAddressNote(from, note); err == nil {
			h.set.cluster.inbox.Post(n)
		}
	}
	if err != nil {
		h.set.host.Log.Warn("cannot decode a peer message", "peer", from, "kind", kind, "error", err)
	}
}

// Dropped implements peer.Handler.
func (h handler) Dropped(to int32, shard uint64, m *raftpb.Message) {
	if s, ok := h.set.shards.Load().Get(ordered.Int(shard)); ok {
		s.Unreachable(to)
	}
}

// Refused is called when a peer does not let this node in.
func (h handler) Refused(node int32, reason string, oldCopy bool) {
	h.set.cluster.inbox.Post(peerRejected{node, reason, oldCopy})
}

// Up implements peer.Handler.
func (h handler) Up(node int32, _ peer.Hello) { h.set.cluster.inbox.Post(peerUp{node}) }

// Down implements peer.Handler.
func (h handler) Down(node int32) { h.set.cluster.inbox.Post(peerDown{node}) }

// load reads the payload of an entry for a follower. Parts that lay in a segment may be gone with it.
func (c carrier) load(id, index uint64, at wal.Location) (*host.Buffer, error) {
	b, err := c.set.wal.ReadPayload(at)
	if s, ok := c.set.shards.Load().Get(ordered.Int(id)); ok && err != nil && at.Elsewhere() {
		s.PayloadGone(index)
	}
	return b, err
}

// carrier is how shards send to other nodes.
type carrier struct{ set *Set }

// Send implements Peers.
func (c carrier) Send(shard uint64, node int32, m *raftpb.Message, payloads []shard.Carried) bool {
	out := peer.Message{Shard: shard, Raft: m}
	if len(payloads) > 0 {
		out.Payloads = make([]peer.Payload, len(payloads))
	}
	for i, p := range payloads {
		switch size := p.Payload.Size(); {
		case size > 0:
			out.Payloads[i] = peer.Payload{Size: size, Parts: p.Payload.Parts, Sums: p.Payload.Sums, Holds: p.Payload.Holds}
		case p.At.Size() > 0:
			out.Payloads[i] = peer.Payload{Size: p.At.Size(), Load: func() (*host.Buffer, error) { return c.load(shard, m.GetEntries()[i].GetIndex(), p.At) }}
		}
	}
	return c.set.links.Send(node, out)
}
