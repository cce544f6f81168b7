package shard

import (
	"encoding/binary"
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// Sizes and tag of the message contexts of a snapshot chunk and its acknowledgement. The package comment has the
// layouts.
const (
	chunkHeadSize = 24
	chunkAckSize  = 17
	chunkAckTag   = 'S'
)

// chunkHead identifies a chunk: the transfer's ID, which increases within a term, the chunk's byte offset, and the
// snapshot's total size.
type chunkHead struct{ id, offset, total uint64 }

func (h chunkHead) encode() []byte {
	le := binary.LittleEndian
	return le.AppendUint64(le.AppendUint64(le.AppendUint64(make([]byte, 0, chunkHeadSize), h.id), h.offset), h.total)
}

// chunkHeadOf reads the context of a MsgSnap; false means that it is malformed.
func chunkHeadOf(m *raftpb.Message) (chunkHead, bool) {
	c, le := m.GetContext(), binary.LittleEndian
	if len(c) != chunkHeadSize {
		return chunkHead{}, false
	}
	h := chunkHead{le.Uint64(c), le.Uint64(c[8:]), le.Uint64(c[16:])}
	return h, h.total > 0 && h.offset <= h.total && uint64(len(m.GetSnapshot().GetData())) <= h.total-h.offset
}

// snapshotReceiver reassembles one snapshot in memory. If the follower restarts, the leader resends it from the
// beginning.
type snapshotReceiver struct {
	term, id, index, total uint64
	// received counts the contiguous bytes received. It keeps its value after the complete data has been passed on.
	received uint64
	data     []byte
	// outOfOrder holds chunks that arrived before their predecessors.
	outOfOrder []bufferedChunk
}

// precedes reports whether this transfer began before the one with the given term and ID.
func (in *snapshotReceiver) precedes(term, id uint64) bool {
	return term > in.term || (term == in.term && id > in.id)
}

type bufferedChunk struct {
	offset uint64
	data   []byte
}

// snapshotMessage handles a MsgSnap, which has a complete snapshot or one chunk.
func (r *replica) snapshotMessage(m *raftpb.Message) {
	// Bring the window up to date first. If snapshotObsolete disagreed with Raft's log, Raft would install a single
	// chunk as if it were the complete snapshot.
	r.ready()
	if r.dead {
		return
	}
	if len(m.GetContext()) == 0 || r.snapshotObsolete(m) {
		r.snapshotArrived(m)
		return
	}
	h, ok := chunkHeadOf(m)
	if !ok {
		r.host.Log.Warn("dropped an invalid snapshot", "shard", r.id, "reason",
			"the chunk is corrupt, or from a newer release")
		return
	}
	in := r.receiver
	if in == nil || in.precedes(m.GetTerm(), h.id) {
		// The chunks of an older transfer exist only in memory and Raft has not seen them, so they can be discarded.
		in = &snapshotReceiver{term: m.GetTerm(), id: h.id, index: m.GetSnapshot().GetMetadata().GetIndex(), total: h.total}
		r.receiver = in
	}
	switch {
	case m.GetTerm() != in.term || h.id != in.id || h.total != in.total: // a chunk of an abandoned transfer
	case in.received < in.total:
		in.add(h.offset, m.GetSnapshot().GetData())
		r.acknowledgeChunks(m, in)
		if in.received == in.total {
			data := in.data
			in.data, in.outOfOrder = nil, nil
			r.snapshotArrived(withSnapshotData(m, nil, data))
		}
	case r.pendingSnapshot != nil: // a rejected snapshot is not acknowledged again, so the leader abandons it
		r.acknowledgeChunks(m, in)
		r.tryInstall()
	}
}

// add buffers a chunk, and appends to data all buffered chunks that are now contiguous. It ignores empty and duplicate
// chunks, and discards the oldest buffered one if the buffer is full.
func (in *snapshotReceiver) add(offset uint64, data []byte) {
	if offset < in.received || len(data) == 0 ||
		slices.ContainsFunc(in.outOfOrder, func(c bufferedChunk) bool { return c.offset == offset }) {
		return
	}
	if len(in.outOfOrder) == 2*chunksInFlight {
		in.outOfOrder = slices.Delete(in.outOfOrder, 0, 1)
	}
	in.outOfOrder = append(in.outOfOrder, bufferedChunk{offset, data})
	for {
		i := slices.IndexFunc(in.outOfOrder, func(c bufferedChunk) bool { return c.offset == in.received })
		if i < 0 {
			return
		}
		next := in.outOfOrder[i].data
		if need := len(in.data) + len(next); need > cap(in.data) { // grow with the bytes received: total is untrusted
			in.data = append(make([]byte, 0, min(in.total, 4*uint64(need))), in.data...)
		}
		in.data = append(in.data, next...)
		in.received += uint64(len(next))
		in.outOfOrder = slices.Delete(in.outOfOrder, i, i+1)
	}
}

func (r *replica) acknowledgeChunks(m *raftpb.Message, in *snapshotReceiver) {
	le := binary.LittleEndian
	r.send(&raftpb.Message{
		Type: raftpb.MsgHeartbeatResp.Enum(), To: m.From, From: m.To, Term: m.Term,
		Context: le.AppendUint64(le.AppendUint64([]byte{chunkAckTag}, in.id), in.received),
	})
}

// dropStaleChunks frees the chunks of a snapshot that is from an earlier term, or whose index is already applied.
func (r *replica) dropStaleChunks() {
	if in := r.receiver; in != nil && (in.term < r.term || in.index <= r.applied) {
		r.receiver = nil
	}
}
