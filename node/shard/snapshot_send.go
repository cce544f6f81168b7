package shard

import (
	"encoding/binary"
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
func (r *replica) senderTo(replica uint64) *snapshotSender {
	for _, s := range r.sends.senders {
		if s.replica == replica && s.term == r.term && r.leading && r.state == participating {
			return s
		}
	}
	return nil
}

func (r *replica) addSender(replica uint64) *snapshotSender {
	s := r.senderTo(replica)
	if s == nil {
		s = &snapshotSender{replica: replica, term: r.term, due: r.ticks + snapshotRetry}
		r.sends.senders = append(r.sends.senders, s)
	}
	return s
}

// sendSnapshot begins the transfer for Raft's MsgSnap, if this replica still leads in its term. If the latest image
// does not match the message, the sender backs off instead.
func (r *replica) sendSnapshot(m *raftpb.Message) {
	if !r.leading || m.GetTerm() != r.term {
		return
	}
	s, image := r.addSender(m.GetTo()), r.sends.latest
	if image == nil || image.index != m.GetSnapshot().GetMetadata().GetIndex() {
		s.abandon(r)
		return
	}
	r.sends.lastID++
	s.transfer = &snapshotTransfer{id: r.sends.lastID, m: m, image: image}
	r.window.extended = true
	r.encodeSnapshot(image)
	s.resume(r)
}

// abandon discards the transfer. The failure is reported to Raft only after a back-off, which delays the next snapshot.
func (s *snapshotSender) abandon(r *replica) {
	s.transfer, s.due = nil, r.ticks+backoff(snapshotRetry, s.failures)
	s.failures++
}

// resume resends from the last acknowledged byte. If all bytes are acknowledged, it sends an empty chunk to poll the
// follower.
func (s *snapshotSender) resume(r *replica) {
	t := s.transfer
	if t.image.data == nil {
		return // still encoding; snapshotEncoded calls resume again
	}
	s.due, t.sent = r.ticks+backoff(snapshotTimeout, t.resends), t.acked
	if t.acked == len(t.image.data) {
		t.sendChunk(r, t.acked)
	} else {
		s.pump(r)
	}
}

// pump sends chunks until all data is sent, chunksInFlight are unacknowledged, or the transport drops one.
func (s *snapshotSender) pump(r *replica) {
	t, size := s.transfer, r.o.SnapshotChunk
	for t.sent < len(t.image.data) && t.sent-t.acked < chunksInFlight*size {
		end := min(t.sent+size, len(t.image.data))
		if !t.sendChunk(r, end) {
			if t.sent == t.acked { // with chunks in flight, their acknowledgement triggers the retry
				s.resendSoon(r)
			}
			return
		}
		t.sent = end
	}
}

// resendSoon schedules an early resend after a message was dropped.
func (s *snapshotSender) resendSoon(r *replica) {
	s.due = min(s.due, r.ticks+backoff(snapshotRetry, s.transfer.resends))
}

func (t *snapshotTransfer) sendChunk(r *replica, end int) bool {
	head := chunkHead{id: t.id, offset: uint64(t.sent), total: uint64(len(t.image.data))}
	return t.send(r, head.encode(), t.image.data[t.sent:end:end])
}

func (t *snapshotTransfer) send(r *replica, context, data []byte) bool {
	return r.o.Peers.Send(r.id, r.tracker.node(t.m.GetTo()), withSnapshotData(t.m, context, data), nil)
}

// withSnapshotData returns a MsgSnap like m with another context and other data.
func withSnapshotData(m *raftpb.Message, context, data []byte) *raftpb.Message {
	return &raftpb.Message{
		Type: m.Type, To: m.To, From: m.From, Term: m.Term, Context: context,
		Snapshot: &raftpb.Snapshot{Metadata: m.GetSnapshot().GetMetadata(), Data: data},
	}
}

// chunkAcknowledged handles m if it acknowledges snapshot chunks, and reports whether it does.
func (r *replica) chunkAcknowledged(m *raftpb.Message) bool {
	c := m.GetContext()
	if m.GetType() != raftpb.MsgHeartbeatResp || len(c) != chunkAckSize || c[0] != chunkAckTag {
		return false
	}
	id, received := binary.LittleEndian.Uint64(c[1:]), binary.LittleEndian.Uint64(c[9:])
	s := r.senderTo(m.GetFrom())
	if s == nil || m.GetTerm() != s.term || s.transfer == nil || s.transfer.id != id ||
		received > uint64(len(s.transfer.image.data)) {
		return true
	}
	switch t, n := s.transfer, int(received); {
	case n < t.acked && (n == 0 || t.resends > 0): // the follower restarted; other low values are reordered acks
		t.acked = n
		s.resume(r)
	case n > t.acked || n == len(t.image.data): // progress, or the follower has everything and awaits its checkpoint
		t.acked, t.sent, t.resends, s.due = n, max(t.sent, n), 0, r.ticks+snapshotTimeout
		s.pump(r)
	}
	return true
}

// tickSnapshots resumes stalled transfers and frees finished ones. The caller must have refreshed the peers' progress
// with updateISR.
func (r *replica) tickSnapshots() {
	r.dropStaleChunks()
	for _, m := range r.tracker.peers {
		if r.leading && m.awaitsSnapshot() {
			r.addSender(m.Replica).tick(r, m)
		} else if s := r.senderTo(m.Replica); s != nil {
			s.transfer, s.due = nil, r.ticks+snapshotRetry
		}
	}
	r.sends.senders = slices.DeleteFunc(r.sends.senders, func(s *snapshotSender) bool {
		m := r.tracker.find(s.replica)
		if !r.leading || s.term != r.term || m == nil {
			return true
		}
		return !m.awaitsSnapshot() && m.match+1 >= r.window.first
	})
	r.window.extended = r.window.extended && r.leading && slices.ContainsFunc(r.tracker.peers, r.needsExtension)
}

// needsExtension reports whether a follower needs the window's raised memory limit: it is receiving a snapshot, or is
// not suspected and lacks entries that are still in the window but that the normal limit would discard.
func (r *replica) needsExtension(m *peerState) bool {
	if s := r.senderTo(m.Replica); s != nil && s.transfer != nil {
		return true
	}
	return !m.suspected && m.match+1 >= r.window.first && m.match < r.window.beyond(r.o.Limits.window())
}

func (s *snapshotSender) tick(r *replica, m *peerState) {
	switch t := s.transfer; {
	case t == nil:
		if r.ticks >= s.due {
			s.due = r.ticks + snapshotRetry
			r.node.ReportSnapshot(s.replica, raft.SnapshotFailure)
		}
	case m.match >= t.image.index: // installed, but the entries after it have left the window
		s.abandon(r)
	case t.image.data == nil || r.ticks < s.due:
	case t.resends >= maxResends || (t.acked == 0 && t.stale(r)):
		s.abandon(r)
	default:
		t.resends++
		s.resume(r)
	}
}

// stale reports whether the entries that follow the snapshot are gone, so that the follower needs another one anyway.
func (t *snapshotTransfer) stale(r *replica) bool { return t.image.index+1 < r.window.first }

// snapshotInterrupted schedules an early resend of a follower's snapshot after messages to it were dropped.
func (r *replica) snapshotInterrupted(m *peerState) {
	if s := r.senderTo(m.Replica); s != nil && s.transfer != nil {
		s.resendSoon(r)
	}
}

// snapshotReconnected resumes the transfer to a follower that has reconnected. Without a usable transfer, it lets Raft
// request a new snapshot at once.
func (r *replica) snapshotReconnected(m *peerState) {
	s := r.senderTo(m.Replica)
	if s != nil && s.transfer != nil && !s.transfer.stale(r) {
		s.transfer.resends = 0
		s.resume(r)
		return
	}
	if s != nil {
		s.transfer = nil
	}
	r.node.ReportSnapshot(m.Replica, raft.SnapshotFailure)
}
