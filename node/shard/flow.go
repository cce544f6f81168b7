package shard

import (
	"cmp"
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/node/host"
	"millrace/node/relay"
	"millrace/node/shard/internal/hosted"
)

const (
	// inflightMessages limits Raft's unacknowledged appends per follower, each with one entry. Raft does not see
	// payloads, so sendWindow limits the bytes, to max(inflightEntries*EntryBytes, minInflightBytes).
	inflightMessages = 4096
	inflightEntries  = 32
	minInflightBytes = 64 << 10
	// initialSendWindow is the size of the send window, in messages, at first and after a loss. Each acknowledged
	// message adds one, as in TCP slow start, so that a follower which keeps rejecting is not sent thousands of entries
	// each time.
	initialSendWindow = 64
)

// MaxUnacknowledgedBytes returns how much a leader may have sent to one follower, given Options.EntryBytes. The last
// entry may exceed the send window, and one more entry's size is for the headers of the messages.
func MaxUnacknowledgedBytes(entryBytes int) int64 {
	entry := cmp.Or(entryBytes, hosted.DefaultEntryBytes)
	return int64(sendWindowBytes(entry) + 2*entry)
}

// sendWindowBytes returns the size of a send window for entries of up to entryBytes.
func sendWindowBytes(entryBytes int) int { return max(inflightEntries*entryBytes, minInflightBytes) }

// sendWindow is a leader's flow control for one follower. Appends that do not fit, or wait for an upload, are queued in
// order; Raft regards them as sent.
type sendWindow struct {
	// term and last are the term and last index of Raft's previous append. An append that does not continue there is a
	// retransmission or from a new term, and resets the send window.
	term, last uint64
	sent       []sentAppend
	bytes      int
	widened    int
	held       []heldAppend
	// routedThrough is the last index whose payload goes through the bucket, or 0 if all of those are acknowledged.
	routedThrough uint64
	notices       commitNotices
}

// heldAppend is a queued append. ticket is nil if its payload takes the link.
type heldAppend struct {
	*raftpb.Message
	ticket *relay.Ticket
	// payload, if not empty, is a copy. The entry may be applied, and its own payload released, before it is sent.
	payload []byte
}

// sentAppend is an unacknowledged append, identified by its last index.
type sentAppend struct {
	index uint64
	bytes int
	// again is the append without a ticket, for fallBack. routedAt is when it was sent with a reference, or 0.
	again    heldAppend
	routedAt host.Instant
}

// sendAppend sends a MsgApp, or queues it if the follower's send window is full.
func (r *replicator) sendAppend(m *raftpb.Message) {
	to := r.tracker.find(m.GetTo())
	if to == nil {
		r.transmit(m, nil)
		return
	}
	f := &to.flow
	if m.GetTerm() != f.term || m.GetIndex() != f.last {
		*f = sendWindow{term: m.GetTerm()}
	}
	f.last = m.GetIndex() + uint64(len(m.GetEntries()))
	if f.notices.omits(m) {
		return
	}
	if len(m.GetEntries()) > 0 {
		f.held = append(f.held, r.hold(to, m))
		r.sendHeld(f)
		return
	}
	// An empty append carries the commit index and probes for lost appends. It bypasses the queue, so it must follow
	// the last entry actually sent, or the follower would reject it.
	if len(f.held) > 0 {
		m.Index, m.LogTerm = f.held[0].Index, f.held[0].LogTerm
	}
	r.transmit(m, nil)
}

// acknowledged frees space in the send window after a follower has stored the entries up to index, widens the window,
// and sends the queued appends that now fit.
func (r *replicator) acknowledged(f *sendWindow, index uint64) {
	for len(f.sent) > 0 && f.sent[0].index <= index {
		f.bytes -= f.sent[0].bytes
		f.sent[0] = sentAppend{}
		f.sent, f.widened = f.sent[1:], min(f.widened+1, inflightMessages)
	}
	if index >= f.routedThrough {
		f.routedThrough = 0
	}
	r.sendHeld(f)
}

// sendHeld sends queued appends while the send window allows. If one cannot be sent, it resets the window and discards
// the rest.
func (r *replicator) sendHeld(f *sendWindow) {
	for len(f.held) > 0 && r.hasSpace(f) {
		m, ready := f.head()
		if !ready {
			return
		}
		sent := sentAppend{index: m.GetIndex() + uint64(len(m.GetEntries())), again: f.held[0]}
		sent.again.ticket = nil
		f.held[0] = heldAppend{}
		if len(f.held) == 1 {
			f.held = f.held[:0]
		} else {
			f.held = f.held[1:]
		}
		bytes, ok := r.transmit(m, sent.again.payload)
		if !ok { // transmit reported the follower as unreachable, so Raft will resend
			*f = sendWindow{}
			return
		}
		if len(m.GetContext()) > 0 {
			sent.routedAt = r.host.Clock.Now()
		}
		sent.bytes = bytes
		f.sent, f.bytes = append(f.sent, sent), f.bytes+bytes
	}
}

// hasSpace reports whether a send window allows another append.
func (r *replicator) hasSpace(f *sendWindow) bool {
	return len(f.sent) < initialSendWindow+f.widened && f.bytes < sendWindowBytes(r.o.EntryBytes)
}

// head returns the first queued append as it is to be sent, or false while its payload is being uploaded.
func (f *sendWindow) head() (*raftpb.Message, bool) {
	h := f.held[0]
	if h.ticket == nil {
		return h.Message, true
	}
	switch reference, outcome := h.ticket.Reference(); outcome {
	case relay.Pending:
		return nil, false
	case relay.Stored:
		return &raftpb.Message{
			Type: h.Type, To: h.To, From: h.From, Term: h.Term, Index: h.Index, LogTerm: h.LogTerm, Commit: h.Commit,
			Entries: h.Entries, Context: reference,
		}, true
	case relay.Failed: // later uploads would probably time out too, one after the other
		f.dropTickets()
	}
	return h.Message, true
}

func (f *sendWindow) dropTickets() {
	for i := range f.held {
		f.held[i].ticket = nil
	}
}

// firstRouted returns the position in sent of the first append with a reference, or -1.
func (f *sendWindow) firstRouted() int {
	if f.routedThrough == 0 {
		return -1
	}
	return slices.IndexFunc(f.sent, func(s sentAppend) bool { return s.routedAt != 0 })
}

// downloadingSince returns when the oldest unacknowledged reference was sent, or false if there is none.
func (f *sendWindow) downloadingSince() (host.Instant, bool) {
	if i := f.firstRouted(); i >= 0 {
		return f.sent[i].routedAt, true
	}
	return 0, false
}

// fallBack sends over the link everything that waits for the bucket. It repeats the appends from the first unacknowledged
// reference on, which makes the follower drop those that it has queued. Raft ignores any that it has stored meanwhile.
func (r *replicator) fallBack(f *sendWindow) {
	if f.routedThrough == 0 {
		return
	}
	f.dropTickets()
	if first := f.firstRouted(); first >= 0 {
		var again []heldAppend
		for _, s := range f.sent[first:] {
			again = append(again, s.again)
			f.bytes -= s.bytes
		}
		clear(f.sent[first:])
		f.sent, f.held = f.sent[:first], append(again, f.held...)
	}
	f.routedThrough = 0
	r.sendHeld(f)
}
