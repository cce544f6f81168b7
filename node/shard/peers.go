package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/wal"
)

// Peers is the transport to the other replicas of a shard. Send must not block, and drops what it cannot send. If the
// transport detects a loss later, it must call Shard.Unreachable.
type Peers interface {
	// Send sends the immutable message m to replica m.To on the given node, and returns false if it was dropped. A
	// MsgApp has one payload per entry; other messages have none. Send retains the payloads while it needs them. It
	// must preserve Context, also in heartbeats and their responses, and the entry Data of MsgReadIndex and
	// MsgReadIndexResp.
	Send(shard uint64, node int32, m *raftpb.Message, payloads []OutgoingPayload) bool
}

// OutgoingPayload is the payload of an outgoing entry. It is in memory (Payload) or, once the entry is applied, in the
// WAL (At), from where the transport reads it with wal.Log.ReadPayload. If that fails, the transport drops the message
// and calls Shard.Unreachable. Both fields are empty for an entry without a payload.
type OutgoingPayload struct {
	Payload wal.Payload
	At      wal.Location
}

// Receive drops a message if the inbox would exceed maxUnread payload bytes (by default), or has more than maxMessages
// events. This limits the memory that a peer can consume.
const (
	maxUnread   = 128 << 20
	maxMessages = 4 * inboxSize
)

// Receive delivers a message from another replica; the caller must not modify it afterwards. A MsgApp has one payload
// per entry. Receive does not block, and retains the payloads that it keeps. Misaddressed, invalid and excess messages
// are dropped; Raft retransmits.
func (s *Shard) Receive(m *raftpb.Message, payloads []wal.Payload) {
	size := 0
	for _, p := range payloads {
		size += p.Size()
	}
	unread := s.unread.Load()
	overLimit := unread > 0 && size > 0 && unread+int64(size) > s.limits.unread()
	if overLimit || s.inbox.Len() > maxMessages {
		return
	}
	for _, p := range payloads {
		p.Retain()
	}
	s.unread.Add(int64(size))
	if !s.inbox.Post(&messageEvent{m, payloads, size}) {
		s.unread.Add(int64(-size))
		release(payloads)
	}
}

func release(payloads []wal.Payload) {
	for _, p := range payloads {
		p.Release()
	}
}

// Tick advances Raft's clock. It is to be called every TickEvery while Status.Quiet is false.
func (s *Shard) Tick() { s.inbox.Post(tickEvent{}) }

// Suspect reports that a node seems to be down. If it was the leader, the followers campaign one after the other,
// without waiting for the election timeout.
func (s *Shard) Suspect(node int32) { s.inbox.Post(suspectEvent(node)) }

// Heard reports that a node is reachable, which clears an earlier Suspect.
func (s *Shard) Heard(node int32) { s.inbox.Post(reachableEvent(node)) }

// Unreachable reports that messages to a node were dropped.
func (s *Shard) Unreachable(node int32) { s.inbox.Post(unreachableEvent(node)) }

// ReadIndex lets any replica serve a linearizable read: the Pending completes when everything that was committed before
// the call is applied locally. It waits while the shard has no leader, and fails with NOT_LEADER_OR_FOLLOWER if the
// replica stops, retires or is fenced.
func (s *Shard) ReadIndex() *Pending { return s.readIndex(s.inbox.Put) }

// PostReadIndex is ReadIndex for a caller that must not block: it ignores the limit of the inbox.
func (s *Shard) PostReadIndex() *Pending { return s.readIndex(s.inbox.Post) }

func (s *Shard) readIndex(submit func(event) bool) *Pending {
	q := &readRequest{pending: host.NewFuture[Result](s.host.Tasks)}
	if !submit(q) {
		q.answer(Result{Error: wire.ErrNotLeaderOrFollower, Message: "the node is stopping"})
	}
	return q.pending
}

// Transfer transfers leadership to the replica on a node or, if node is -1, to the most up-to-date one. The target must
// be an in-sync voter. If it does not take over within an election timeout, the leader continues. Unless this replica
// is serving, Transfer does nothing.
func (s *Shard) Transfer(node int32) { s.inbox.Post(transferEvent(node)) }

// Campaign makes this replica try to become leader, unless it has retired or is fenced.
func (s *Shard) Campaign() { s.inbox.Post(campaignEvent{}) }
