package shard

import "go.etcd.io/raft/v3/raftpb"

// A follower whose disk is nearly full must not block the shard. The leader withholds entries with client batches from
// it and removes it from the ISR. It sends a snapshot, which has no batches, if a later entry deletes data or if the
// follower is needed for a majority. The follower fetches the missing records when it has space again.

// fullDiskSnapshotTicks is the minimum number of ticks between two snapshots to a follower with a full disk.
const fullDiskSnapshotTicks = 40

// withholds reports whether the leader must not send the append m: the follower's disk is nearly full, and m has client
// batches that are applied or can commit without that follower. If so, it sets the follower's withheld flag.
func (r *replicator) withholds(m *raftpb.Message) bool {
	to := r.tracker.find(m.GetTo())
	if to == nil || !to.diskFull || !r.leading {
		return false
	}
	for _, e := range m.GetEntries() {
		// Unapplied entries are still sent if they cannot commit without this follower. Their total size is limited.
		commitsAnyway := e.GetIndex() <= r.applied || r.tracker.writableVoters(r.ticks) >= r.tracker.majority()
		if commitsAnyway && r.partitions.HasClientBatches(e.GetData()) {
			to.withheld = true
			return true
		}
	}
	return false
}

// fullDiskSnapshotDue reports whether a heartbeat response from a follower with a full disk should trigger a snapshot:
// entries are withheld from it, and either one of them deletes data or the follower is needed for a majority. It
// returns true at most once per fullDiskSnapshotTicks, and then sets m.snapshotTick.
func (r *replicator) fullDiskSnapshotDue(m *peerState, response *raftpb.Message) bool {
	blocked := m.withheld && m.diskFull && m.match < r.applied
	due := response.GetType() == raftpb.MsgHeartbeatResp && r.ticks-m.snapshotTick >= fullDiskSnapshotTicks
	if !r.leading || !blocked || !due {
		return false
	}
	missesDeletion := r.partitions.Freed() > m.match
	neededForQuorum := r.tracker.writableVoters(r.ticks) < r.tracker.majority()
	if !missesDeletion && !neededForQuorum {
		return false
	}
	m.snapshotTick = r.ticks
	return true
}

// diskFullEvent is the event of Shard.SetFull.
type diskFullEvent struct {
	node int32
	full bool
}

func (e diskFullEvent) handle(r *replica) {
	if m := r.tracker.onNode(e.node); m != nil {
		m.diskFull = e.full
	}
}

// SetFull records whether another node's disk is too full to accept produced batches.
func (s *Shard) SetFull(node int32, full bool) { s.inbox.Post(diskFullEvent{node, full}) }
