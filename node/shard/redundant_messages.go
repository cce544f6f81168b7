package shard

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// Raft announces each new commit index with an empty append, and followers acknowledge that too. Two kinds of these
// messages tell their receiver nothing, and are not sent (decision 72). Raft is safe under the loss of any message.

// commitFollows reports whether m is an empty append whose commit index a later append of the same Ready carries. That
// must not be one that the send window or a bucket can delay.
func (r *replicator) commitFollows(m *raftpb.Message, later []*raftpb.Message) bool {
	if m.GetType() != raftpb.MsgApp || len(m.GetEntries()) > 0 {
		return false
	}
	to := r.tracker.find(m.GetTo())
	if to == nil || to.viaBucket || len(to.flow.held) > 0 || !r.hasSpace(&to.flow) {
		return false
	}
	return slices.ContainsFunc(later, func(next *raftpb.Message) bool {
		return next.GetType() == raftpb.MsgApp && next.GetTo() == m.GetTo() && next.GetIndex() == m.GetIndex()
	})
}

// acknowledgement identifies a MsgAppResp. tick is when it was sent.
type acknowledgement struct {
	to, term, index uint64
	incomplete      bool
	tick            int
}

// repeats reports whether m equals the last acknowledgement, and otherwise records it. If that one was lost, the leader
// asks again after a heartbeat, and each heartbeat or tick allows a repetition. incomplete is what m will report of
// this replica's partitions.
func (a *acknowledgement) repeats(m *raftpb.Message, incomplete bool, tick int) bool {
	if m.GetType() != raftpb.MsgAppResp || m.GetReject() {
		*a = acknowledgement{}
		return false
	}
	last := *a
	*a = acknowledgement{m.GetTo(), m.GetTerm(), m.GetIndex(), incomplete, tick}
	return *a == last
}
