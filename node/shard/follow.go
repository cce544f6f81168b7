package shard

import (
	"encoding/binary"
	"fmt"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/wal"
)

// received is a message of another replica, with the payloads of its entries retained.
type received struct {
	m        *raftpb.Message
	payloads []wal.Payload
	size     int
}

// stashed is the payload of an entry that raft was given and has not handed out to be stored. raft hands out what it
// takes in the same turn, and the rest is let go of at the turn's end.
type stashed struct {
	index, term uint64
	payload     wal.Payload
}

func (e *received) handle(r *replica) {
	if e.size > 0 {
		r.unread.Add(int64(-e.size))
	}
	if r.dead || r.retired != "" {
		release(e.payloads)
		return
	}
	from := r.others.lookup(e.m.GetFrom())
	if from == nil || e.m.GetTo() != r.o.Replica || r.chunkAcknowledged(e.m) {
		release(e.payloads)
		return
	}
	m, err := r.check(e)
	if err != nil {
		release(e.payloads)
		if now := r.host.Clock.Now(); r.others.warned == 0 || now.Sub(r.others.warned) > time.Second {
			r.others.warned = now
			r.host.Log.Warn("dropped an invalid Raft message", "shard", r.id, "node", from.Node, "reason", err)
		}
		return
	}
	from.contact, from.contactTick = r.host.Clock.Now(), r.ticks
	if m.GetType() == raftpb.MsgAppResp {
		from.filling = len(m.GetContext()) > 0
	}
	if r.handleQuiesce(m) {
		return
	}
	if m.GetType() == raftpb.MsgSnap {
		r.snapshotMessage(m)
		return
	}
	for i, entry := range m.GetEntries() {
		if m.GetType() == raftpb.MsgApp {
			r.stash = append(r.stash, stashed{entry.GetIndex(), entry.GetTerm(), e.payloads[i]})
		}
	}
	// An error means that raft has no use for the message.
	r.window.hidden = r.owesState(from, m)
	_ = r.node.Step(m)
	r.window.hidden = false
	if m.GetType() == raftpb.MsgAppResp && r.leading {
		r.answered = true
		if !m.GetReject() && m.GetTerm() == from.flow.term {
			r.acknowledged(&from.flow, m.GetIndex())
		}
	}
}

// check says whether a message may be given to raft, which trusts what it gets; it returns the message as raft is to see
// it.
func (r *replica) check(e *received) (*raftpb.Message, error) {
	m := e.m
	if len(e.payloads) > 0 && m.GetType() != raftpb.MsgApp {
		return nil, fmt.Errorf("unexpected payload in %s", m.GetType())
	}
	switch m.GetType() {
	case raftpb.MsgVote, raftpb.MsgVoteResp, raftpb.MsgPreVote, raftpb.MsgPreVoteResp, raftpb.MsgTimeoutNow:
	case raftpb.MsgSnap: // see snapshotMessage
	case raftpb.MsgApp:
		return m, checkAppend(e, r.id == 0)
	case raftpb.MsgAppResp:
		if r.leading && m.GetTerm() == r.term && !m.GetReject() && m.GetIndex() > r.window.last() {
			return nil, fmt.Errorf("acknowledgement of entry %d, but the last entry is %d", m.GetIndex(), r.window.last())
		}
	case raftpb.MsgHeartbeat:
		if !r.has(m.GetCommit()) && m.GetTerm() >= r.term {
			r.retire(fmt.Sprintf("the leader knows that this replica had entry %d, but its log ends at %d: acknowledged entries are lost",
				m.GetCommit(), r.window.last()))
			return nil, fmt.Errorf("%s", r.retired)
		}
	case raftpb.MsgHeartbeatResp:
		switch c := m.GetContext(); {
		case len(c) == 0 || len(c) == 1:
		case m.GetTerm() < r.term: // late: raft passes over it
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

// has says whether the log holds an index, with what raft has not handed out yet.
func (r *replica) has(index uint64) bool {
	if index > r.window.last() && len(r.stash) > 0 {
		r.ready()
	}
	return index <= r.window.last()
}

// checkAppend says whether the entries of a MsgApp follow each other and have the payloads that they promise. Only the
// catalog's shard changes its members.
func checkAppend(e *received, changes bool) error {
	entries := e.m.GetEntries()
	if len(entries) != len(e.payloads) {
		return fmt.Errorf("%d entries with %d payloads", len(entries), len(e.payloads))
	}
	index, term := e.m.GetIndex(), e.m.GetLogTerm()
	for i, entry := range entries {
		index++
		switch {
		case entry.GetIndex() != index || entry.GetTerm() < term || entry.GetTerm() > e.m.GetTerm() || entry.GetTerm() == 0:
			return fmt.Errorf("entry %d of term %d follows entry %d of term %d", entry.GetIndex(), entry.GetTerm(), index-1, term)
		case entry.GetType() == raftpb.EntryConfChange || entry.GetType() != raftpb.EntryNormal && !changes:
			return fmt.Errorf("entry %d is an unsupported membership change", index)
		}
		term = entry.GetTerm()
		promised, err := promises(entry)
		if err != nil {
			return fmt.Errorf("entry %d: %w", index, err)
		}
		if size := e.payloads[i].Size(); size != promised {
			return fmt.Errorf("entry %d declares a payload of %d bytes but has %d", index, promised, size)
		}
	}
	return nil
}

// promises is the number of payload bytes that the descriptors of an entry speak of.
func promises(e *raftpb.Entry) (int, error) {
	if len(e.GetData()) == 0 {
		return 0, nil
	}
	if e.GetType() != raftpb.EntryNormal {
		_, err := readChange(e.GetData())
		return 0, err
	}
	entry, err := readEntry(e.GetData())
	if err != nil {
		return 0, err
	}
	total := 0
	var rec record
	for {
		more, err := entry.next(&rec)
		if err != nil || !more {
			return total, err
		}
		if rec.carries() {
			if rec.bytes < 0 || rec.bytes > wal.MaxRecord {
				return 0, fmt.Errorf("%w: a batch of %d bytes", errMalformed, rec.bytes)
			}
			total += rec.bytes
		}
	}
}

// stash are the payloads of a turn's messages.
type stash []stashed

// take takes the payload of an entry that raft wants stored.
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

// clear lets go of the payloads of entries that raft did not take.
func (t *stash) clear() {
	for i := range *t {
		(*t)[i].payload.Release()
		(*t)[i] = stashed{}
	}
	*t = (*t)[:0]
}
