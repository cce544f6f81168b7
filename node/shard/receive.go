package shard

import (
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/shard/internal/entry"
	"millrace/wal"
)

// messageEvent is the event for a message from another replica. It owns a reference to each payload.
type messageEvent struct {
	m        *raftpb.Message
	payloads []wal.Payload
	size     int
}

// stashedPayload is the payload of a received entry that Raft has not yet returned for storage. Raft returns accepted
// entries in the same turn; the remaining payloads are released at its end.
type stashedPayload struct {
	index, term uint64
	payload     wal.Payload
}

func (e *messageEvent) handle(r *replica) {
	if r.creation.holds(e) {
		return
	}
	if e.m.GetType() != raftpb.MsgApp || !r.queueAppend(e) {
		r.receive(e)
	}
}

// markRead takes a message out of Shard.unread.
func (r *replica) markRead(e *messageEvent) {
	if e.size > 0 {
		r.unread.Add(int64(-e.size))
	}
}

// receive validates a message, and passes it to Raft unless it is meant for this package.
func (r *replica) receive(e *messageEvent) {
	r.markRead(e)
	if !r.participates() {
		// A replica that has withdrawn never responds to Raft, so no majority can include it. To the others it is a
		// failed node.
		release(e.payloads)
		if r.record.cause() == Diverged && e.m.GetType() == raftpb.MsgHeartbeat {
			r.sendSummary(e.m, signalRetired, remindEvery)
		}
		return
	}
	from := r.tracker.lookup(e.m.GetFrom())
	if from != nil && r.o.Pair != nil && !r.heardFromPeer(e.m) {
		release(e.payloads)
		return
	}
	if from == nil || e.m.GetTo() != r.o.Replica || r.sends.chunkAcknowledged(e.m) {
		release(e.payloads)
		return
	}
	if r.refusesAppend(e.m) {
		release(e.payloads)
		return
	}
	if e.m = r.compareHistories(from, e.m); e.m == nil {
		release(e.payloads)
		return
	}
	m, err := r.checkMessage(e)
	if err != nil {
		release(e.payloads)
		if now := r.host.Clock.Now(); r.tracker.warned == 0 || now.Sub(r.tracker.warned) > time.Second {
			r.tracker.warned = now
			r.host.Log.Warn("dropped an invalid Raft message", "shard", r.id, "node", from.Node, "reason", err)
		}
		return
	}
	from.contact, from.contactTick = r.host.Clock.Now(), r.ticks
	if m.GetType() == raftpb.MsgAppResp {
		r.setIncomplete(from, hasSignal(m, signalIncomplete))
	}
	if r.handleQuiesce(m) {
		return
	}
	if isVoteResponse(m) {
		r.receiveVote(from, m)
		return
	}
	if m.GetType() == raftpb.MsgSnap {
		r.snapshotMessage(m)
		return
	}
	if m.GetType() == raftpb.MsgApp {
		r.stashPayloads(m.GetEntries(), e.payloads)
	}
	// Hiding the window makes Raft send a snapshot. An error from Step only means that Raft ignored the message.
	r.window.hidden = r.replicator.fullDiskSnapshotDue(from, m) || r.replicator.returnsFarBehind(from, m)
	_ = r.node.Step(m)
	r.window.hidden = false
	if from.unverified && !from.suspected && r.acceptsLog(m) {
		from.unverified, r.progressChanged = false, true
	}
	if m.GetType() == raftpb.MsgAppResp && r.leading {
		r.progressChanged = true
		if !m.GetReject() && m.GetTerm() == from.flow.term {
			r.replicator.acknowledged(&from.flow, m.GetIndex())
			if notice := from.flow.notices.acknowledge(hasSignal(m, signalNoReaders)); notice != nil {
				r.replicator.sendAppend(notice)
			}
		}
	}
}

// acceptsLog reports whether a message is a follower's acceptance of this leader's append or heartbeat.
func (r *replica) acceptsLog(m *raftpb.Message) bool {
	isResponse := m.GetType() == raftpb.MsgAppResp || m.GetType() == raftpb.MsgHeartbeatResp
	return isResponse && r.leading && m.GetTerm() == r.term && !m.GetReject()
}

// stashPayloads keeps the payloads of an append until Raft returns its entries for storage.
func (r *replica) stashPayloads(entries []*raftpb.Entry, payloads []wal.Payload) {
	for i, next := range entries {
		r.stash = append(r.stash, stashedPayload{next.GetIndex(), next.GetTerm(), payloads[i]})
		if payloads[i].Size() == 0 {
			r.interest.operation = next.GetIndex()
		}
	}
}

// checkMessage validates a peer's message, because Raft trusts its input and may panic on it. If a heartbeat proves
// that this replica has lost acknowledged entries, the replica retires.
func (r *replica) checkMessage(e *messageEvent) (*raftpb.Message, error) {
	m := e.m
	if len(e.payloads) > 0 && m.GetType() != raftpb.MsgApp {
		return nil, fmt.Errorf("unexpected payload in %s", m.GetType())
	}
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp, raftpb.MsgTimeoutNow:
	case raftpb.MsgSnap: // validated by snapshotMessage
	case raftpb.MsgApp:
		return m, checkAppend(e, r.id == 0)
	case raftpb.MsgAppResp:
		if r.leading && m.GetTerm() == r.term && !m.GetReject() && m.GetIndex() > r.window.last() {
			return nil, fmt.Errorf("acknowledgement of entry %d, but the last entry is %d", m.GetIndex(), r.window.last())
		}
	case raftpb.MsgHeartbeat:
		if !r.hasIndex(m.GetCommit()) && m.GetTerm() >= r.term {
			// A heartbeat's commit index never exceeds what its receiver has acknowledged, so this disk has lost a
			// durable write. If the replica went on voting, it could help to elect a leader that lacks a committed
			// entry.
			r.retire(fmt.Sprintf("the leader knows that this replica had entry %d, but its log ends at %d: acknowledged entries are lost",
				m.GetCommit(), r.window.last()))
			return nil, fmt.Errorf("%s", r.record.retired)
		}
	case raftpb.MsgHeartbeatResp:
		switch c := m.GetContext(); {
		case len(c) == 0 || len(c) == 1:
		case m.GetTerm() < r.term: // Raft ignores responses from earlier terms
		case len(c) != 8 || binary.LittleEndian.Uint64(c) > r.reads.sent:
			return nil, fmt.Errorf("confirmation of a read that was not requested")
		}
	case raftpb.MsgReadIndex, raftpb.MsgReadIndexResp:
		if len(m.GetEntries()) != 1 || len(m.GetEntries()[0].GetData()) != readContextSize {
			return nil, fmt.Errorf("%s without a read context", m.GetType())
		}
	default:
		return nil, fmt.Errorf("unknown message type %s", m.GetType())
	}
	return m, nil
}

// hasIndex reports whether the log reaches index, including entries that Raft accepted earlier in this turn.
func (r *replica) hasIndex(index uint64) bool {
	if index > r.window.last() && len(r.stash) > 0 {
		r.ready()
	}
	return index <= r.window.last()
}

// checkAppend verifies that the entries of a MsgApp are consecutive and have the payload sizes that their descriptors
// declare. Membership changes are valid only in the catalog's shard.
func checkAppend(e *messageEvent, allowConfChange bool) error {
	entries := e.m.GetEntries()
	if len(entries) != len(e.payloads) {
		return fmt.Errorf("%d entries with %d payloads", len(entries), len(e.payloads))
	}
	index, term := e.m.GetIndex(), e.m.GetLogTerm()
	for i, next := range entries {
		index++
		switch {
		case next.GetIndex() != index || next.GetTerm() < term || next.GetTerm() > e.m.GetTerm() || next.GetTerm() == 0:
			return fmt.Errorf("entry %d of term %d follows entry %d of term %d",
				next.GetIndex(), next.GetTerm(), index-1, term)
		case next.GetType() == raftpb.EntryConfChange || (next.GetType() != raftpb.EntryNormal && !allowConfChange):
			return fmt.Errorf("entry %d is an unsupported membership change", index)
		}
		term = next.GetTerm()
		declared, err := declaredPayloadSize(next)
		if err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		if size := e.payloads[i].Size(); size != declared {
			return fmt.Errorf("entry %d declares a payload of %d bytes but has %d", index, declared, size)
		}
	}
	return nil
}

// declaredPayloadSize returns the payload size that an entry's descriptors declare.
func declaredPayloadSize(e *raftpb.Entry) (int, error) {
	if len(e.GetData()) == 0 {
		return 0, nil
	}
	if e.GetType() != raftpb.EntryNormal {
		_, err := readChange(e.GetData())
		return 0, err
	}
	return entry.PayloadSize(e.GetData())
}

// stash holds the payloads received in the current turn.
type stash []stashedPayload

// has reports whether an entry was received in this turn.
func (t stash) has(index, term uint64) bool {
	return slices.ContainsFunc(t, func(s stashedPayload) bool { return s.index == index && s.term == term })
}

// take removes and returns the payload of an entry, or an empty payload if none is stashed. The caller takes over the
// reference.
func (t stash) take(index, term uint64) wal.Payload {
	for i := range t {
		if s := &t[i]; s.index == index && s.term == term {
			p := s.payload
			s.payload, s.index = wal.Payload{}, 0
			return p
		}
	}
	return wal.Payload{}
}

// clear releases the payloads of entries that Raft did not accept.
func (t *stash) clear() {
	for i := range *t {
		(*t)[i].payload.Release()
		(*t)[i] = stashedPayload{}
	}
	*t = (*t)[:0]
}
