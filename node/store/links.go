package store

import (
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/peer"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/diskhealth"
	"millrace/node/store/internal/peercall"
	"millrace/wal"
)

// FirstCall is the lowest kind of call that is passed to Options.Serve. Package peercall has the lower ones.
const FirstCall = 64

// ErrUnknownCall means that this release does not support a kind of call.
var ErrUnknownCall = peer.ErrUnknownCall

// IsUnknownCall reports whether a peer has responded with ErrUnknownCall.
func IsUnknownCall(err error) bool { return errors.Is(err, ErrUnknownCall) }

// The kinds of one-way messages between nodes.
const (
	messageLeaders   = 1
	messageHeartbeat = 2
	messageAddress   = 3
	messageDisk      = 4
	messageSubscribe = 5
	messageView      = 6
)

// handler is the node's peer.Handler. It has no state of its own: it serves calls, and passes messages to the shards
// and tasks.
type handler struct{ set *Set }

// Admit implements peer.Handler.
func (h handler) Admit(hello peer.Hello) error {
	s := h.set
	self, peers := s.cluster.self.Load(), s.o.peerNodes()
	if !self.Formed() && hello.Cluster != "" && !guest(hello.Node) && !slices.Contains(peers, hello.Node) {
		// A broker that joined later dials the replacement of a founder. Final rejections would make it exit.
		s.cluster.expectedBy.Set(describeMember(hello))
		return notYet(hello)
	}
	s.cluster.noteClaim(hello)
	if err := s.cluster.admitRelease(hello); err != nil {
		return err
	}
	if err := s.membership.discovery.admit(hello, admit(self, peers, s.Catalog(), hello)); err != nil {
		return err
	}
	return s.cluster.admitRecovery(hello)
}

// Receive implements peer.Handler. It drops Raft messages for shards that have not started on this node; Raft
// retransmits them.
func (h handler) Receive(from int32, m peer.Message) {
	to, ok := h.set.shards.Load().Get(ordered.Int(m.Shard))
	if !ok || guest(from) {
		return
	}
	isSender := func(member shard.Member) bool {
		return member.Replica == m.Raft.GetFrom() && (member.Node == from || member.Node < 0)
	}
	known := slices.ContainsFunc(to.Members(), isSender)
	if !known && m.Shard == 0 { // the leader may have joined while this node was offline
		known = slices.ContainsFunc(h.set.membership.knownReplicas(), isSender)
	}
	if !known { // a node may send only on behalf of its own replicas
		return
	}
	var payloads []wal.Payload
	if m.Raft.GetType() == raftpb.MsgApp { // only appends carry payloads, one for each entry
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
	case h.set.refusesCall(kind):
		return nil, nil, errMigrating
	case kind == peercall.Admit:
		response, err := h.serveAdmit(from, request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind == peercall.Replace:
		response, err := h.serveReplace(from, request)
		return []host.Part{{Bytes: response}}, nil, err
	case guest(from):
		return nil, nil, peer.ErrGuestCall
	case kind == peercall.Confirm:
		response, err := h.serveConfirm(request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind == peercall.Introduce:
		if _, err := decodeIntroduction(request); err != nil {
			return nil, nil, err
		}
		expectedBy, _ := h.set.cluster.expectedBy.Try()
		return []host.Part{{Bytes: introduce(h.set.cluster.self.Load(), &h.set.o, expectedBy)}}, nil, nil
	case kind == peercall.Propose:
		response, err := h.servePropose(request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind == peercall.ProposeBatch:
		response, err := h.serveProposeBatch(request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind == peercall.Quorum:
		response, err := h.serveQuorum()
		return []host.Part{{Bytes: response}}, nil, err
	case kind >= peercall.Capture && kind <= peercall.Moving:
		return h.set.Moves.Serve(from, kind, request)
	case kind >= peercall.Survivor && kind <= peercall.Surplus:
		response, err := h.serveRecovery(kind, request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind >= peercall.Files && kind <= peercall.Holes:
		return h.serveFill(kind, request)
	case kind == peercall.TopicReady:
		response, err := h.serveTopicReady(request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind == peercall.Positions:
		response, err := h.servePositions(request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind == peercall.ConfChange:
		response, err := h.serveConfChange(request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind == peercall.Replicas:
		response, err := h.serveReplicas(request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind == peercall.Verify:
		response, err := h.serveVerify(request)
		return []host.Part{{Bytes: response}}, nil, err
	case kind == peercall.Clock:
		return []host.Part{{Bytes: h.serveClock()}}, nil, nil
	case kind == peercall.Level:
		return []host.Part{{Bytes: h.serveLevel()}}, nil, nil
	case kind == peercall.Transfer:
		return nil, nil, h.serveTransfer(request)
	case kind >= FirstCall && h.set.o.Serve != nil:
		response, err := h.set.o.Serve(kind, request)
		return []host.Part{{Bytes: response}}, nil, err
	}
	return nil, nil, fmt.Errorf("%w: %d", ErrUnknownCall, kind)
}

// serveRecovery dispatches the calls about the replicas that a loss has left.
func (h handler) serveRecovery(kind uint8, request []byte) ([]byte, error) {
	switch kind {
	case peercall.LiveLog:
		return h.set.Keeper.ServeLiveLog(request)
	case peercall.Surplus:
		return h.set.Keeper.ServeSurplus(request)
	case peercall.Intact:
		return h.set.rescue.ServeIntact(request)
	}
	return h.set.rescue.ServeSurvivor(request)
}

// Told implements peer.Handler.
func (h handler) Told(from int32, kind uint8, message []byte) {
	if guest(from) {
		return
	}
	var err error
	switch kind {
	case messageLeaders:
		var t leaderReport
		if t.flags, t.leaders, err = decodeLeaders(message); err == nil {
			t.from = from
			h.set.cluster.inbox.Post(t)
		}
	case messageHeartbeat:
		var b heartbeat
		if b, err = decodeHeartbeat(message); err == nil {
			b.node, b.at = from, h.set.host.Clock.Now()
			h.set.heartbeats.Post(b)
		}
	case messageDisk:
		var r diskhealth.Report
		if r, err = diskhealth.DecodeReport(message); err == nil {
			h.set.cluster.inbox.Post(diskEvent{&diskhealth.PeerReport{Report: r, From: from, At: h.set.host.Clock.Now()}})
		}
	case messageSubscribe:
		var r subscribeRequest
		if r, err = decodeSubscribeRequest(from, message); err == nil {
			h.set.cluster.inbox.Post(r)
		}
	case messageView:
		var u *viewUpdate
		if u, err = decodeViewUpdate(from, message); err == nil {
			h.set.cluster.inbox.Post(u)
		}
	case messageAddress:
		var n addressMessage
		if n, err = decodeAddressMessage(from, message); err == nil {
			h.set.cluster.inbox.Post(n)
		}
	}
	if err != nil {
		h.set.limited.Warn("cannot decode a peer message", "peer", from, "kind", kind, "error", err)
	}
}

// Dropped implements peer.Handler.
func (h handler) Dropped(to int32, shard uint64, m *raftpb.Message) {
	if s, ok := h.set.shards.Load().Get(ordered.Int(shard)); ok {
		s.Unreachable(to)
	}
}

// Refused implements peer.Handler. It is called when a peer rejects this node's handshake.
func (h handler) Refused(r peer.Refusal) { h.set.cluster.inbox.Post(peerRejected(r)) }

// Up implements peer.Handler.
func (h handler) Up(node int32, hello peer.Hello) {
	h.set.cluster.inbox.Post(peerUp{node, hello.Directory, level.Level(hello.Knows)})
}

// Down implements peer.Handler.
func (h handler) Down(node int32) { h.set.cluster.inbox.Post(peerDown{node}) }

// load reads the payload of a Raft entry from disk, for a follower. A large batch is stored in a segment, which may
// have been deleted since. The shard is then notified that the entry can no longer be sent, as it is if the WAL's copy
// is corrupt.
func (c raftSender) load(id, index uint64, at wal.Location) (*host.Buffer, error) {
	b, err := c.set.wal.ReadPayload(at)
	unsendable := err != nil && (at.HasExternalParts() || errors.Is(err, wal.ErrCorrupt))
	if s, ok := c.set.shards.Load().Get(ordered.Int(id)); ok && unsendable {
		s.PayloadGone(index)
	}
	// The file of a deleted segment may have been reused. Corruption of a live one is found by its readers and the scrub.
	reused := at.HasExternalParts() && errors.Is(err, wal.ErrCorrupt)
	if reused || errors.Is(err, wal.ErrGone) {
		return nil, fmt.Errorf("%w: %w", peer.ErrPayloadGone, err)
	}
	return b, err
}

// routeOf implements shard.Options.Route. Brokers without a rack may be in any zone.
func (s *Set) routeOf(id uint64, follower int32) catalog.Route {
	image := s.metadata.published.Peek()
	listed, ok := image.Shard(id)
	if !ok || listed.Route == catalog.RouteLink {
		return catalog.RouteLink
	}
	own, ownKnown := image.Broker(s.o.Node)
	other, otherKnown := image.Broker(follower)
	if !ownKnown || !otherKnown {
		return catalog.RouteLink
	}
	if own.Rack != "" && own.Rack == other.Rack {
		return catalog.RouteLink
	}
	return listed.Route
}

// appendStreams is peer.Options.AppendStreams.
func (s *Set) appendStreams(peers int) int {
	if s.o.AppendStreams == nil {
		return 1
	}
	return s.o.AppendStreams(peers)
}

// raftSender sends the Raft messages of a shard over the peer links.
type raftSender struct {
	set  *Set
	lane uint64
}

// Send implements shard.Peers.
func (c raftSender) Send(id uint64, node int32, m *raftpb.Message, payloads []shard.OutgoingPayload) bool {
	if c.set.Disk().Suppresses(m.GetType()) {
		return false
	}
	out := peer.Message{Shard: id, Raft: m, Lane: c.lane}
	if len(payloads) > 0 {
		out.Payloads = make([]peer.Payload, len(payloads))
	}
	for i, p := range payloads {
		switch size := p.Payload.Size(); {
		case size > 0:
			out.Payloads[i] = peer.Payload{Size: size, Parts: p.Payload.Parts, Sums: p.Payload.Sums, Holds: p.Payload.Holds}
		case p.At.Size() > 0:
			out.Payloads[i] = peer.Payload{Size: p.At.Size(), Load: func() (*host.Buffer, error) {
				return c.load(id, m.GetEntries()[i].GetIndex(), p.At)
			}}
		}
	}
	sent := c.set.links.Send(node, out)
	switch {
	case sent && m.GetType() == raftpb.MsgApp && len(m.GetContext()) > 0: // a reference in place of the payload
		shard.CountRelayed(c.set.zones, node, m)
	case sent:
		shard.CountSent(c.set.zones, node, m)
	}
	return sent
}
