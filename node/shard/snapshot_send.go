package shard

import (
	"encoding/binary"
	"fmt"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
)

const (
	// defaultSnapshotChunk is the default of Options.SnapshotChunk; chunksInFlight is how many may be unacknowledged.
	defaultSnapshotChunk = 256 << 10
	chunksInFlight       = 8
	// Unacknowledged data is resent after snapshotTimeout ticks, or after snapshotRetry ticks if it is known to be
	// lost. Both double with each attempt, up to maxSnapshotBackoff.
	snapshotTimeout    = 40
	snapshotRetry      = 2
	maxSnapshotBackoff = 200
	// maxResends is the number of consecutive resends without progress after which a transfer is abandoned.
	maxResends = 4
)

// snapshotSends is the leader's side of snapshot transfers.
type snapshotSends struct {
	*raftState
	// latest is the image of the snapshot that Raft last requested. Raft emits its MsgSnap in the same turn.
	latest *snapshotImage
	// senders has one sender for each follower that needs a snapshot.
	senders []*snapshotSender
	// lastID is the id of the last transfer.
	lastID uint64
	// encoders has a future for each encoding task, which completes when the task exits.
	encoders []*host.Future[struct{}]
}

// snapshotSender sends snapshots to one follower in one term.
type snapshotSender struct {
	replica, term uint64
	// failures counts the transfers that did not make the follower catch up.
	failures int
	// due is the tick of the next resend or, if transfer is nil, the tick at which Raft may request a new snapshot.
	due int
	// transfer is nil while the sender backs off.
	transfer *snapshotTransfer
}

// snapshotTransfer is the progress of sending one snapshot.
type snapshotTransfer struct {
	id uint64
	// m is Raft's message, which has no data.
	m     *raftpb.Message
	image *snapshotImage
	// sent and acked are offsets in the image's data.
	sent, acked int
	resends     int
}

// backoff doubles a number of ticks for each attempt, up to maxSnapshotBackoff.
func backoff(ticks, attempts int) int { return min(ticks<<min(attempts, 8), maxSnapshotBackoff) }

// senderTo returns the sender to a follower in this term of leadership, nil when there is none.
func (x *snapshotSends) senderTo(replica uint64) *snapshotSender {
	for _, s := range x.senders {
		if s.replica == replica && s.term == x.term && x.leading && x.state == participating {
			return s
		}
	}
	return nil
}

func (x *snapshotSends) addSender(replica uint64) *snapshotSender {
	s := x.senderTo(replica)
	if s == nil {
		s = &snapshotSender{replica: replica, term: x.term, due: x.ticks + snapshotRetry}
		x.senders = append(x.senders, s)
	}
	return s
}

// begin begins the transfer for Raft's MsgSnap, if this replica still leads in its term. If the latest image
// does not match the message, the sender backs off instead.
func (x *snapshotSends) begin(m *raftpb.Message) {
	if !x.leading || m.GetTerm() != x.term {
		return
	}
	s, image := x.addSender(m.GetTo()), x.latest
	if image == nil || image.index != m.GetSnapshot().GetMetadata().GetIndex() {
		s.abandon(x)
		return
	}
	x.lastID++
	s.transfer = &snapshotTransfer{id: x.lastID, m: m, image: image}
	x.window.extended = true
	x.encodeSnapshot(image)
	s.resume(x)
}

// abandon discards the transfer. The failure is reported to Raft only after a back-off, which delays the next snapshot.
func (s *snapshotSender) abandon(x *snapshotSends) {
	s.transfer, s.due = nil, x.ticks+backoff(snapshotRetry, s.failures)
	s.failures++
}

// resume resends from the last acknowledged byte. If all bytes are acknowledged, it sends an empty chunk to poll the
// follower.
func (s *snapshotSender) resume(x *snapshotSends) {
	t := s.transfer
	if t.image.data == nil {
		return // still encoding; snapshotEncoded calls resume again
	}
	s.due, t.sent = x.ticks+backoff(snapshotTimeout, t.resends), t.acked
	if t.acked == len(t.image.data) {
		t.sendChunk(x, t.acked)
	} else {
		s.pump(x)
	}
}

// pump sends chunks until all data is sent, chunksInFlight are unacknowledged, or the transport drops one.
func (s *snapshotSender) pump(x *snapshotSends) {
	t, size := s.transfer, x.o.SnapshotChunk
	for t.sent < len(t.image.data) && t.sent-t.acked < chunksInFlight*size {
		end := min(t.sent+size, len(t.image.data))
		if !t.sendChunk(x, end) {
			if t.sent == t.acked { // with chunks in flight, their acknowledgement triggers the retry
				s.resendSoon(x)
			}
			return
		}
		t.sent = end
	}
}

// resendSoon schedules an early resend after a message was dropped.
func (s *snapshotSender) resendSoon(x *snapshotSends) {
	s.due = min(s.due, x.ticks+backoff(snapshotRetry, s.transfer.resends))
}

func (t *snapshotTransfer) sendChunk(x *snapshotSends, end int) bool {
	head := chunkHead{id: t.id, offset: uint64(t.sent), total: uint64(len(t.image.data))}
	return t.send(x, head.encode(), t.image.data[t.sent:end:end])
}

func (t *snapshotTransfer) send(x *snapshotSends, context, data []byte) bool {
	return x.o.Peers.Send(x.id, x.tracker.node(t.m.GetTo()), withSnapshotData(t.m, context, data), nil)
}

// withSnapshotData returns a MsgSnap like m with another context and other data.
func withSnapshotData(m *raftpb.Message, context, data []byte) *raftpb.Message {
	return &raftpb.Message{
		Type: m.Type, To: m.To, From: m.From, Term: m.Term, Context: context,
		Snapshot: &raftpb.Snapshot{Metadata: m.GetSnapshot().GetMetadata(), Data: data},
	}
}

// chunkAcknowledged handles m if it acknowledges snapshot chunks, and reports whether it does.
func (x *snapshotSends) chunkAcknowledged(m *raftpb.Message) bool {
	c := m.GetContext()
	if m.GetType() != raftpb.MsgHeartbeatResp || len(c) != chunkAckSize || c[0] != chunkAckTag {
		return false
	}
	id, received := binary.LittleEndian.Uint64(c[1:]), binary.LittleEndian.Uint64(c[9:])
	s := x.senderTo(m.GetFrom())
	if s == nil || m.GetTerm() != s.term || s.transfer == nil || s.transfer.id != id ||
		received > uint64(len(s.transfer.image.data)) {
		return true
	}
	switch t, n := s.transfer, int(received); {
	case n < t.acked && (n == 0 || t.resends > 0): // the follower restarted; other low values are reordered acks
		t.acked = n
		s.resume(x)
	case n > t.acked || n == len(t.image.data): // progress, or the follower has everything and awaits its checkpoint
		t.acked, t.sent, t.resends, s.due = n, max(t.sent, n), 0, x.ticks+snapshotTimeout
		s.pump(x)
	}
	return true
}

// tick resumes stalled transfers and frees finished ones. The caller must have refreshed the peers' progress
// with updateISR.
func (x *snapshotSends) tick() {
	for _, m := range x.tracker.peers {
		if x.leading && m.awaitsSnapshot() {
			x.addSender(m.Replica).tick(x, m)
		} else if s := x.senderTo(m.Replica); s != nil {
			s.transfer, s.due = nil, x.ticks+snapshotRetry
		}
	}
	x.senders = slices.DeleteFunc(x.senders, func(s *snapshotSender) bool {
		m := x.tracker.find(s.replica)
		if !x.leading || s.term != x.term || m == nil {
			return true
		}
		return !m.awaitsSnapshot() && m.match+1 >= x.window.first
	})
	x.window.extended = x.window.extended && x.leading && slices.ContainsFunc(x.tracker.peers, x.needsExtension)
}

// needsExtension reports whether a follower needs the window's raised memory limit: it is receiving a snapshot, or is
// not suspected and lacks entries that are still in the window but that the normal limit would discard.
func (x *snapshotSends) needsExtension(m *peerState) bool {
	if s := x.senderTo(m.Replica); s != nil && s.transfer != nil {
		return true
	}
	return !m.suspected && m.match+1 >= x.window.first && m.match < x.window.beyond(x.o.Limits.window())
}

func (s *snapshotSender) tick(x *snapshotSends, m *peerState) {
	switch t := s.transfer; {
	case t == nil:
		if x.ticks >= s.due {
			s.due = x.ticks + snapshotRetry
			x.node.ReportSnapshot(s.replica, raft.SnapshotFailure)
		}
	case m.match >= t.image.index: // installed, but the entries after it have left the window
		s.abandon(x)
	case t.image.data == nil || x.ticks < s.due:
	case t.resends >= maxResends || (t.acked == 0 && t.stale(x)):
		s.abandon(x)
	default:
		t.resends++
		s.resume(x)
	}
}

// stale reports whether the entries that follow the snapshot are gone, so that the follower needs another one anyway.
func (t *snapshotTransfer) stale(x *snapshotSends) bool { return t.image.index+1 < x.window.first }

// interrupted schedules an early resend of a follower's snapshot after messages to it were dropped.
func (x *snapshotSends) interrupted(m *peerState) {
	if s := x.senderTo(m.Replica); s != nil && s.transfer != nil {
		s.resendSoon(x)
	}
}

// reconnected resumes the transfer to a follower that has reconnected. Without a usable transfer, it lets Raft
// request a new snapshot at once.
func (x *snapshotSends) reconnected(m *peerState) {
	s := x.senderTo(m.Replica)
	if s != nil && s.transfer != nil && !s.transfer.stale(x) {
		s.transfer.resends = 0
		s.resume(x)
		return
	}
	if s != nil {
		s.transfer = nil
	}
	x.node.ReportSnapshot(m.Replica, raft.SnapshotFailure)
}

// encodeSnapshot starts the task that encodes an image, unless it has already been started.
func (x *snapshotSends) encodeSnapshot(image *snapshotImage) {
	encode, size := image.encode, image.size
	if encode == nil {
		return
	}
	image.encode = nil
	ended := host.NewFuture[struct{}](x.host.Tasks)
	x.encoders = append(slices.DeleteFunc(x.encoders, func(f *host.Future[struct{}]) bool {
		_, over := f.Try()
		return over
	}), ended)
	s := x.Shard
	s.host.Tasks.Go(fmt.Sprintf("shard-%d-snapshot", s.id), func() {
		var data []byte
		s.host.Tasks.Compute("snapshot", size, func() { data = encode() })
		s.inbox.Post(snapshotEncoded{image, data})
		ended.Set(struct{}{})
	})
}

// wait waits for the tasks that encode images.
func (x *snapshotSends) wait() {
	for _, ended := range x.encoders {
		ended.Get()
	}
}
