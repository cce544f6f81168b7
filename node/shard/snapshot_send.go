package shard

import (
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
)

const (
	// snapshotChunk is the default of Options.SnapshotChunk; chunksInFlight is how many may be unacknowledged.
	snapshotChunk  = 256 << 10
	chunksInFlight = 8
	// What is not acknowledged is sent again after snapshotPatience ticks, or after snapshotRetry when it is known to be lost. Both
	// double with each attempt, up to snapshotPatienceMost.
	snapshotPatience     = 40
	snapshotRetry        = 2
	snapshotPatienceMost = 200
	// mostResends is how often in a row a transfer is resumed in vain before it is given up.
	mostResends = 4
)

// snapshotSends is the leader's side of snapshot transfers.
type snapshotSends struct {
	// latest is the image that raft got last; its MsgSnap follows in the same turn.
	latest *snapshotImage
	// to has the followers that raft waits to acknowledge a snapshot.
	to []*snapshotSender
	// lastID is the id of the last transfer.
	lastID uint64
	// encoders are set when their tasks have ended.
	encoders []*host.Future[struct{}]
}

// snapshotSender brings snapshots to one follower in one term.
type snapshotSender struct {
	replica, term uint64
	// failures counts the transfers that did not make the follower catch up.
	failures int
	// due is the tick at which the transfer is resumed, or without one, at which raft may try again.
	due int
	// transfer is nil while the sender backs off.
	transfer *snapshotTransfer
}

// snapshotTransfer is one snapshot on its way.
type snapshotTransfer struct {
	id uint64
	// m is raft's message, which has no data.
	m     *raftpb.Message
	image *snapshotImage
	// sent and acked are offsets in the image's data.
	sent, acked int
	resends     int
}

// backoff doubles a number of ticks for each attempt.
func backoff(ticks, attempts int) int { return min(ticks<<min(attempts, 8), snapshotPatienceMost) }

// senderTo returns the sender to a follower in this term of leadership, nil when there is none.
func (r *replica) senderTo(replica uint64) *snapshotSender {
	for _, s := range r.sends.to {
		if s.replica == replica && s.term == r.term && r.leading && r.retired == "" {
			return s
		}
	}
	return nil
}

func (r *replica) addSender(replica uint64) *snapshotSender {
	s := r.senderTo(replica)
	if s == nil {
		s = &snapshotSender{replica: replica, term: r.term, due: r.ticks + snapshotRetry}
		r.sends.to = append(r.sends.to, s)
	}
	return s
}

// sendSnapshot takes raft's MsgSnap and begins the transfer.
func (r *replica) sendSnapshot(m *raftpb.Message) {
	if !r.leading || m.GetTerm() != r.term {
		return
	}
	s, image := r.addSender(m.GetTo()), r.sends.latest
	if image == nil || image.index != m.GetSnapshot().GetMetadata().GetIndex() {
		s.giveUp(r)
		return
	}
	r.sends.lastID++
	s.transfer = &snapshotTransfer{id: r.sends.lastID, m: m, image: image}
	r.window.extended = true
	r.encodeSnapshot(image)
	s.resume(r)
}

// giveUp ends the transfer. Raft keeps waiting until the back-off is over.
func (s *snapshotSender) giveUp(r *replica) {
	s.transfer, s.due = nil, r.ticks+backoff(snapshotRetry, s.failures)
	s.failures++
}

// resume sends everything from the last acknowledged byte on. When that is nothing, an empty chunk asks how far the follower is.
func (s *snapshotSender) resume(r *replica) {
	t := s.transfer
	if t.image.data == nil {
		return // see snapshotEncoded
	}
	s.due, t.sent = r.ticks+backoff(snapshotPatience, t.resends), t.acked
	switch {
	case !t.image.chunked:
		s.due = r.ticks + backoff(snapshotPatience*(1+len(t.image.data)>>20), t.resends)
		if !t.send(r, nil, t.image.data) {
			s.lost(r)
		}
	case t.acked == len(t.image.data):
		t.sendChunk(r, t.acked)
	default:
		s.pump(r)
	}
}

// pump sends chunks as far as the follower's acknowledgements allow.
func (s *snapshotSender) pump(r *replica) {
	t, size := s.transfer, r.o.SnapshotChunk
	for t.sent < len(t.image.data) && t.sent-t.acked < chunksInFlight*size {
		end := min(t.sent+size, len(t.image.data))
		if !t.sendChunk(r, end) {
			if t.sent == t.acked { // else an acknowledgement brings the next attempt
				s.lost(r)
			}
			return
		}
		t.sent = end
	}
}

// lost has the transfer resumed soon.
func (s *snapshotSender) lost(r *replica) {
	s.due = min(s.due, r.ticks+backoff(snapshotRetry, s.transfer.resends))
}

func (t *snapshotTransfer) sendChunk(r *replica, end int) bool {
	head := chunkHead{id: t.id, offset: uint64(t.sent), total: uint64(len(t.image.data))}
	return t.send(r, head.encode(), t.image.data[t.sent:end:end])
}

func (t *snapshotTransfer) send(r *replica, context, data []byte) bool {
	return r.o.Peers.Send(r.id, r.others.node(t.m.GetTo()), withSnapshotData(t.m, context, data), nil)
}

// withSnapshotData returns a MsgSnap like m with another context and other data.
func withSnapshotData(m *raftpb.Message, context, data []byte) *raftpb.Message {
	return &raftpb.Message{
		Type: m.Type, To: m.To, From: m.From, Term: m.Term, Context: context,
		Snapshot: &raftpb.Snapshot{Metadata: m.GetSnapshot().GetMetadata(), Data: data},
	}
}

// chunkAcknowledged takes a follower's acknowledgement of chunks; false says that the message is something else.
func (r *replica) chunkAcknowledged(m *raftpb.Message) bool {
	c := m.GetContext()
	if m.GetType() != raftpb.MsgHeartbeatResp || len(c) != chunkAckSize || c[0] != chunkAckTag {
		return false
	}
	id, received := binary.LittleEndian.Uint64(c[1:]), binary.LittleEndian.Uint64(c[9:])
	s := r.senderTo(m.GetFrom())
	if s == nil || m.GetTerm() != s.term || s.transfer == nil || s.transfer.id != id || received > uint64(len(s.transfer.image.data)) {
		return true
	}
	switch t, n := s.transfer, int(received); {
	case n < t.acked && (n == 0 || t.resends > 0): // it has restarted; otherwise this one was overtaken
		t.acked = n
		s.resume(r)
	case n > t.acked || n == len(t.image.data): // with everything it may wait long for its checkpoint
		t.acked, t.sent, t.resends, s.due = n, max(t.sent, n), 0, r.ticks+snapshotPatience
		s.pump(r)
	}
	return true
}

// tickSnapshots resumes transfers that have stalled and frees those that are over. Raft's progress was just measured.
func (r *replica) tickSnapshots() {
	r.dropStaleChunks()
	for _, m := range r.others.list {
		if r.leading && m.awaitsSnapshot() {
			r.addSender(m.Replica).tick(r, m)
		} else if s := r.senderTo(m.Replica); s != nil {
			s.transfer, s.due = nil, r.ticks+snapshotRetry
		}
	}
	r.sends.to = slices.DeleteFunc(r.sends.to, func(s *snapshotSender) bool {
		m := r.others.find(s.replica)
		return !r.leading || s.term != r.term || m == nil || !m.awaitsSnapshot() && m.match+1 >= r.window.first
	})
	r.window.extended = r.window.extended && r.leading && slices.ContainsFunc(r.others.list, r.needsExtension)
}

// needsExtension reports whether a follower is getting a snapshot, or has yet to get entries that the window would forget without
// its extension.
func (r *replica) needsExtension(m *member) bool {
	if s := r.senderTo(m.Replica); s != nil && s.transfer != nil {
		return true
	}
	return !m.suspected && m.match+1 >= r.window.first && m.match < r.window.beyond(r.o.Limits.window())
}

func (s *snapshotSender) tick(r *replica, m *member) {
	switch t := s.transfer; {
	case t == nil:
		if r.ticks >= s.due {
			s.due = r.ticks + snapshotRetry
			r.node.ReportSnapshot(s.replica, raft.SnapshotFailure)
		}
	case m.match >= t.image.index: // installed, but the log has moved on meanwhile
		s.giveUp(r)
	case t.image.data == nil || r.ticks < s.due:
	case t.resends >= mostResends || t.acked == 0 && t.stale(r):
		s.giveUp(r)
	default:
		t.resends++
		s.resume(r)
	}
}

// stale reports whether the entries that follow the snapshot are gone, so that the follower needs another one anyway.
func (t *snapshotTransfer) stale(r *replica) bool { return t.image.index+1 < r.window.first }

// snapshotInterrupted notes that messages to a follower were dropped.
func (r *replica) snapshotInterrupted(m *member) {
	if s := r.senderTo(m.Replica); s != nil && s.transfer != nil {
		s.lost(r)
	}
}

// snapshotReconnected goes on at once with a follower that is connected again.
func (r *replica) snapshotReconnected(m *member) {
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
