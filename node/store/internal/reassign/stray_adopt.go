package reassign

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
)

// Only a shard's leader reclaims strays, and only open ones (stray.go). Any replica reports the others
// to the catalog, which makes their shard the owner again. They are then recovered like all partitions without a quorum,
// so that they resume from their newest copy.

const (
	// adoptAfter is how long a shard with strays gets to elect a leader.
	adoptAfter = 2 * time.Second
	// adoptPoll is the shortest pause between two searches for strays.
	adoptPoll = 200 * time.Millisecond
	// adoptTimeout limits the wait for the catalog.
	adoptTimeout = 5 * time.Second
)

// UnreportedStrays returns the commands that report this node's strays, as far as no leader reclaims them.
func (s *Manager) UnreportedStrays(image *catalog.Image) (all []catalog.AdoptPartitions) {
	if _, registered := image.Broker(s.Self); !registered || !image.WasRecovered() {
		return nil
	}
	for id, local := range s.Shards.Load().All {
		status := local.Status()
		if id == 0 || status.Cause == shard.Diverged || recovery.CreatedByOtherHistory(image, local) {
			continue
		}
		c := catalog.AdoptPartitions{Shard: local.ID()}
		led := s.HasLeader(status)
		for id, place := range local.Places() {
			n := catalog.Numbered{ID: CatalogID(id), Number: place.Home}
			movable := led && !s.isSoleReplica(image, n.ID)
			reclaimable := movable && (place.Stage == shard.Open || recovery.KnownMove(image, place.Number))
			if reclaimable || place.Comes() || !image.Adoptable(n) || s.isOvertaken(n.ID, place) {
				continue
			}
			c.Partitions = append(c.Partitions,
				catalog.Adoption{Numbered: n, Base: place.LeaderEpoch(0), Incomplete: !place.Log.View().Whole})
		}
		if len(c.Partitions) == 0 {
			continue
		}
		for _, m := range local.Members() {
			c.Members = append(c.Members, catalog.Member{Node: m.Node, Directory: m.Directory, Replica: m.Replica, Generation: 1})
		}
		all = append(all, c)
	}
	return all
}

// isSoleReplica reports whether a partition is at rest, and assigned to this node alone. A stray of it cannot be
// reclaimed here, because the catalog starts no reassignment for an unchanged assignment.
func (s *Manager) isSoleReplica(image *catalog.Image, id catalog.PartitionID) bool {
	_, p, exists := image.Partition(id)
	_, moving := image.Moves.Get(id)
	return exists && !moving && slices.Equal(p.Replicas, []int32{s.Self})
}

// HasLeader reports whether a local replica follows a leader that is reachable, or leads a majority.
func (s *Manager) HasLeader(status *shard.Status) bool {
	if status.Retired() || status.LeaderNode < 0 {
		return false
	}
	if status.LeaderNode == s.Self {
		return len(status.InSync) > len(status.Matches)/2
	}
	return s.Node.Alive(status.LeaderNode)
}

// AdoptStrays is the task that proposes the UnreportedStrays.
func (s *Manager) AdoptStrays(w host.Waiter) {
	s.Node.WatchCatalog(w)
	for !s.Node.Catalog().WasRecovered() && !s.Tasks.Stopped() {
		w.Wait()
	}
	s.Changes.Add(w)
	var since host.Instant
	for !s.Tasks.StoppedOrFailed() {
		image, now := s.Node.Catalog(), s.Host.Clock.Now()
		all := s.UnreportedStrays(image)
		switch {
		case len(all) == 0:
			since = 0
			w.Wait()
		case since == 0:
			since = now
		case now.Sub(since) >= adoptAfter:
			for _, c := range all {
				s.proposeAdoption(image, c)
			}
		}
		if !s.Tasks.Stopped() {
			s.Host.Clock.Sleep(adoptPoll)
		}
	}
}

// proposeAdoption proposes a command, without the partitions that have resumed from an older copy in the meantime.
func (s *Manager) proposeAdoption(image *catalog.Image, c catalog.AdoptPartitions) {
	c.Partitions = slices.DeleteFunc(c.Partitions[:min(len(c.Partitions), maxReclaimed)], func(a catalog.Adoption) bool {
		_, p, _ := image.Partition(a.ID)
		return p.Shard != c.Shard && s.ownerMayHaveResumed(p, a.ID, a.Number, a.Number)
	})
	if len(c.Partitions) == 0 {
		return
	}
	c.Begun = s.Host.Clock.Wall().UnixMilli()
	if s.Node.Change(c, s.Peers.Deadline(adoptTimeout)).Error == wire.ErrNone {
		s.Host.Log.Info("reported the newest copies of partitions whose reassignment was lost in a metadata recovery",
			"shard", c.Shard, "partitions", len(c.Partitions))
	}
}
