package shard

import (
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/limits"
)

// Catching up through the Raft log costs the leader a disk read for each entry, and the follower writes each byte
// twice, ahead of its other work. A follower that returns far behind therefore gets a snapshot, and copies the segments
// in the background (decision 88).

const (
	// A copy costs about copyOperations disk operations for each partition. The log costs one for each entry, and one
	// more for each logOperationBytes.
	copyOperations    = 8
	logOperationBytes = 128 << 10
	// catchUpGrace is how long after its return a follower does not slow producers. Its rate is no measure of its disk
	// while it replays its own WAL.
	catchUpGrace = 10 * time.Second
)

// returnsFarBehind reports whether a response is a follower's first after an absence, and should trigger a snapshot.
func (r *replicator) returnsFarBehind(m *peerState, response *raftpb.Message) bool {
	current := response.GetType() == raftpb.MsgAppResp && response.GetTerm() == r.term
	if !m.absent || !r.leading || !current {
		return false
	}
	m.absent, m.graceUntil = false, r.host.Clock.Now().Add(catchUpGrace)
	has := response.GetIndex()
	if response.GetReject() {
		has = response.GetRejectHint()
	}
	// If acknowledgements wait for the follower, its catching up is no background work.
	awaited := len(r.tracker.peers) < 2 || r.tracker.inSync() < r.neededInSync()
	if r.id == 0 || awaited || has >= r.applied || has+1 < r.window.first {
		return false
	}
	_, from := r.window.sumsThrough(has)
	_, to := r.window.sumsThrough(r.applied)
	operations := r.applied - has + (to-from)/logOperationBytes
	if to-from < uint64(limits.CatchUpBytes.On(r.host)) || operations < uint64(copyOperations*r.partitions.Len()) {
		return false
	}
	if r.partitions.Throttled() { // a throttle would slow the copy, but does not apply to the log
		return false
	}
	limits.CatchUpBytes.Reach(r.host)
	return true
}
