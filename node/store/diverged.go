package store

import "millrace/node/shard"

// mayHaveOtherHistory reports whether a replica must not serve repairs, because its records may not be its shard's. One that
// has retired for another reason never meets a leader again, and may have the only copy.
func mayHaveOtherHistory(status *shard.Status) bool {
	return status.Cause == shard.Diverged || (status.Uncompared && !status.Retired())
}

// saveCommitIndexes lets a volume snapshot show which entries of its idle shards were committed.
func (s *Set) saveCommitIndexes() {
	for _, local := range s.shards.Load().All {
		local.SaveCommit()
	}
}

// DivergedReplica is a replica from another history than its shard's leader.
type DivergedReplica struct {
	shard.DivergedPeer
	// Metadata is set for a replica of the catalog.
	Metadata bool
}

// DivergedReplicas lists those of this node, and those of the shards that it leads. Only a leader knows Overtaken.
func (s *Set) DivergedReplicas() (all []DivergedReplica) {
	for id, local := range s.shards.Load().All {
		status := local.Status()
		if status.Cause == shard.Diverged {
			all = append(all, DivergedReplica{shard.DivergedPeer{Node: s.o.Node}, id == 0})
		}
		for _, p := range status.DivergedPeers {
			all = append(all, DivergedReplica{p, id == 0})
		}
	}
	return all
}
