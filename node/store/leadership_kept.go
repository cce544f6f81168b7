package store

import (
	"slices"

	"millrace/internal/base/ordered"
	"millrace/node/shard"
)

// KeepLeadership sets whether this node keeps leading a shard whose preferred leader is another node. Leadership is
// still transferred at shutdown, on a full disk, or when an election is requested. Of concurrent calls, one may have no
// effect.
func (s *Set) KeepLeadership(shard uint64, keep bool) {
	kept := slices.DeleteFunc(slices.Clone(*s.kept.Load()), func(id uint64) bool { return id == shard })
	if keep {
		kept = append(kept, shard)
	}
	s.kept.Store(&kept)
}

// ReleaseLeadership undoes KeepLeadership for all shards.
func (s *Set) ReleaseLeadership() { s.kept.Store(new([]uint64)) }

// returnLeadership transfers the shards that are not kept to their preferred leaders.
func (s *Set) returnLeadership() { s.leadership.prefer(s.Catalog(), *s.kept.Peek(), s.catchingUp()) }

// catchingUp returns the peers that would serve slowly because they are busy with returning to an ISR: they replay a
// Raft log that this node leads, or their disk is saturated. A stuck replica delays no other shard's leadership.
func (s *Set) catchingUp() (nodes []int32) {
	now, disks := s.host.Clock.Now(), s.cluster.disks.Peek()
	for id, local := range s.shards.Load().All {
		status := local.Status()
		for _, m := range status.Matches {
			responds := now.Sub(m.LastContact) <= shard.MaxJoinLag
			lags := now.Sub(m.CaughtUp) > 2*shard.MaxJoinLag && !slices.Contains(status.InSync, m.Node)
			if status.Serving && responds && lags {
				nodes = append(nodes, m.Node)
			}
		}
		leader, led := s.Leader(uint64(id))
		for _, m := range local.Members() {
			report, known := disks.Get(ordered.Int(m.Node))
			if led && known && id != 0 && report.Load.Saturated() && !slices.Contains(leader.InSync, m.Node) {
				nodes = append(nodes, m.Node)
			}
		}
	}
	return nodes
}
