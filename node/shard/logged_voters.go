package shard

import (
	"slices"

	"go.etcd.io/raft/v3/raftpb"

	"millrace/internal/base/sections"
	"millrace/wal"
)

// LoggedVoters returns the voters of a replica that is not running, after all configuration changes in its log. Those
// may not have been committed.
func LoggedVoters(recovered wal.RecoveredShard) ([]Member, error) {
	_, members, err := Recorded(recovered)
	if err != nil {
		return nil, err
	}
	// Repeating the changes that the shard record already has is harmless, because each sets an absolute state.
	for _, e := range recovered.Entries {
		if raftpb.EntryType(e.Type) == raftpb.EntryNormal {
			continue
		}
		change, err := readChange(e.Data)
		if err != nil {
			return nil, err
		}
		members = withChange(members, change)
	}
	return slices.DeleteFunc(members, func(m Member) bool { return m.Learner }), nil
}

// withChange returns the members after a configuration change. It treats a removed member as a learner.
func withChange(members []Member, change *raftpb.ConfChangeV2) []Member {
	index := func(replica uint64) int {
		return slices.IndexFunc(members, func(m Member) bool { return m.Replica == replica })
	}
	if context := change.GetContext(); len(context) > 0 {
		for _, added := range readMembers(&sections.Fields{Left: context}) {
			if index(added.Replica) < 0 {
				members = append(members, added)
			}
		}
	}
	for _, single := range change.GetChanges() {
		if i := index(single.GetNodeId()); i >= 0 {
			members[i].Learner = single.GetType() != raftpb.ConfChangeAddNode
		}
	}
	return members
}
