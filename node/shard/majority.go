package shard

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"
)

// Raft applies only entries that it believes to be stable, even if the followers have committed them. A serving leader
// therefore reports an append as stable when it submits it, so that it need not wait for its own disk (decision 36).
//
// Only MsgStorageAppendResp is delivered early. The leader's own MsgAppResp still waits for the disk, so its copy counts
// toward the majority only when it is durable. So do votes, acks=1 and checkpoints. A payload stays in memory until its
// entry is both applied and durable.

// maxWriteLagTicks limits how far a disk that is slower than the others may fall behind. Otherwise its appends would
// queue until they count as stuck, and saturation alone would move the leadership.
const maxWriteLagTicks = 10

// reportStableEarly lets Raft apply the entries of pending appends as soon as they are committed. It stops at the first
// append that exceeds the node's memory budget; later entries are applied when they are durable locally.
func (r *replica) reportStableEarly() {
	t := &r.pipeline
	othersAreMajority := len(r.tracker.peers) >= r.tracker.majority() && !r.tracker.soleVoter
	if !r.serving || r.id == 0 || !othersAreMajority {
		// The catalog always waits for its disk, because membership changes and recovery rely on what a replica has
		// applied. If the others are not a majority, nothing commits without this replica's write anyway.
		return
	}
	for ; t.reportedEarly < len(t.storing); t.reportedEarly++ {
		s, unwritten := t.storing[t.reportedEarly], r.o.Metrics.UnwrittenBytes
		if t.lastWriteTick-t.storing[0].tick >= maxWriteLagTicks {
			return
		}
		if unwritten.Add(s.bytes) > r.limits.inflight() {
			unwritten.Add(-s.bytes)
			return
		}
		s.responses = slices.DeleteFunc(s.responses, func(m *raftpb.Message) bool {
			if m.GetType() != raftpb.MsgStorageAppendResp {
				return false
			}
			_ = r.node.Step(m) // an error only means that Raft ignored the message
			return true
		})
	}
}

// releaseUnwritten returns the bytes of the first n pending appends to the node's budget, where they count.
func (r *replica) releaseUnwritten(n int) {
	t := &r.pipeline
	n = min(n, t.reportedEarly)
	for _, s := range t.storing[:n] {
		r.o.Metrics.UnwrittenBytes.Add(-s.bytes)
	}
	t.reportedEarly -= n
}

// appliedDurable returns the index up to which entries are both applied and durable locally. Only they may leave the
// window, or be part of a checkpoint.
func (r *raftState) appliedDurable() uint64 { return min(r.applied, r.pipeline.durable) }
