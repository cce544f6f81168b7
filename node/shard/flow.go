package shard

import "go.etcd.io/raft/v3/raftpb"

const (
	// inflightMessages bounds the entries that raft has on their way to a follower, one in each message. Raft does not see payloads,
	// so flow bounds the bytes: to inflightEntries of full size, and at least leastInflightBytes.
	inflightMessages   = 4096
	inflightEntries    = 32
	leastInflightBytes = 64 << 10
	// firstMessages is the window after a loss. Each acknowledged message widens it by one, as in TCP's slow start, so that a follower
	// which keeps rejecting is not sent thousands of entries each time.
	firstMessages = 64
)

// flow is a leader's send window for one follower. Appends that do not fit are held back, in order, while raft takes them for sent.
type flow struct {
	// term and last are those of the last append that raft has made: the next one continues there, unless raft has gone back.
	term, last uint64
	sent       []sentAppend
	bytes      int
	widened    int
	held       []*raftpb.Message
}

// sentAppend is an append that is not acknowledged, by its last index.
type sentAppend struct {
	index uint64
	bytes int
}

// sendAppend sends a MsgApp, or holds it back.
func (r *replica) sendAppend(m *raftpb.Message) {
	to := r.others.find(m.GetTo())
	if to == nil {
		r.transmit(m)
		return
	}
	f := &to.flow
	if m.GetTerm() != f.term || m.GetIndex() != f.last {
		*f = flow{term: m.GetTerm()}
	}
	f.last = m.GetIndex() + uint64(len(m.GetEntries()))
	if len(m.GetEntries()) > 0 {
		f.held = append(f.held, m)
		r.sendHeld(f)
		return
	}
	// An empty append carries the commit index, and finds out whether appends were lost. It must continue what was really sent.
	if len(f.held) > 0 {
		m.Index, m.LogTerm = f.held[0].Index, f.held[0].LogTerm
	}
	r.transmit(m)
}

// acknowledged opens the window after a follower has stored the entries up to an index.
func (r *replica) acknowledged(f *flow, index uint64) {
	for len(f.sent) > 0 && f.sent[0].index <= index {
		f.bytes -= f.sent[0].bytes
		f.sent, f.widened = f.sent[1:], min(f.widened+1, inflightMessages)
	}
	r.sendHeld(f)
}

// sendHeld sends held appends while the send window allows.
func (r *replica) sendHeld(f *flow) {
	for len(f.held) > 0 && len(f.sent) < firstMessages+f.widened && f.bytes < max(inflightEntries*r.o.EntryBytes, leastInflightBytes) {
		m := f.held[0]
		if f.held[0] = nil; len(f.held) == 1 {
			f.held = f.held[:0]
		} else {
			f.held = f.held[1:]
		}
		bytes, ok := r.transmit(m)
		if !ok { // raft was told, and goes back
			*f = flow{}
			return
		}
		f.sent, f.bytes = append(f.sent, sentAppend{m.GetIndex() + uint64(len(m.GetEntries())), bytes}), f.bytes+bytes
	}
}
