package store

import (
	"slices"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
)

// This file carries the ISR that clients see across a leadership transfer. A new leader serves once a majority has its
// first entry, and counts another replica as in sync only when that has written the entry too. No broker decides by the
// carried ISR.

// formerISRTime is for how long after a transfer Metadata lists a replica that the new leader has not confirmed. It is
// below the time in which a leader notices an unresponsive follower.
const formerISRTime = 500 * time.Millisecond

// formerISR are the in-sync replicas of a shard's previous leader that its successor has not confirmed yet.
type formerISR struct {
	nodes []int32
	until host.Instant
}

// setLeader puts an announcement into the view, with the former ISR that follows from the one that it replaces.
func (c *cluster) setLeader(shard ordered.Int, a announcement) {
	previous, known := c.current.leaders.Get(shard)
	switch {
	case !known:
	case previous.Node < 0 || (previous.Node == a.Node && previous.Term == a.Term):
		a.former = previous.former
	case c.leadsUndisturbed(previous):
		a.former = formerISR{previous.InSync, c.set.host.Clock.Now().Add(formerISRTime)}
	}
	// A replica that has been confirmed must not be listed once its leader removes it again.
	a.former.nodes = slices.DeleteFunc(slices.Clone(a.former.nodes), func(node int32) bool {
		return slices.Contains(a.InSync, node)
	})
	c.current.leaders = c.current.leaders.Set(shard, &a)
}

// leadsUndisturbed reports whether the node of an announcement is reachable, as in a transfer. After a failure its ISR
// is outdated.
func (c *cluster) leadsUndisturbed(a *announcement) bool {
	p, alive := c.current.alive.Get(ordered.Int(a.Node))
	return !a.Offline && (a.Node == c.set.o.Node || (alive && !p.disk.Down()))
}

// FormerISR returns the replicas of a partition that were in sync just before a leadership transfer, and that the new
// leader may not have confirmed yet. They may be down.
func (s *Set) FormerISR(t *catalog.Topic, index int) []int32 {
	if s.cluster == nil {
		return nil
	}
	shard := ordered.Int(t.Partitions[index].Shard)
	a, known := s.cluster.view.Load().leaders.Get(shard)
	if !known {
		return nil
	}
	if local, hosted := s.shards.Load().Get(shard); hosted && a.Node >= 0 {
		status := local.Status()
		tookOver := status.Serving && status.Term > a.Term // and the view still has the previous leader
		if tookOver && !a.Offline && s.Alive(a.Node) {
			return a.InSync
		}
	}
	if len(a.former.nodes) == 0 || s.host.Clock.Now() >= a.former.until {
		return nil
	}
	return a.former.nodes
}
