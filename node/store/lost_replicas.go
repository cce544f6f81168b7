package store

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
)

// A broker that rejoins with an empty directory has none of its replicas, and the members of a data shard never change.
// The active controller therefore reassigns the affected partitions to the same brokers, which creates shards that
// include the new directory.

const (
	// renewEvery is the pause between two rounds of reassignments that restore lost replicas.
	renewEvery = time.Second
	// renewAtOnce is the number of moves in the cluster at which no more are started to restore lost replicas.
	renewAtOnce = 1000
)

// renewShards is the task that, on the active controller, restores the replicas of brokers whose disk was replaced.
func (s *Set) renewShards(w host.Waiter) {
	s.WatchCatalog(w)
	s.changes.Add(w)
	for !s.stopped() {
		own, ok := s.shards.Load().Get(0)
		if !ok || !own.Status().Serving || s.Catalog().Gone.Len() == 0 {
			w.Wait()
			continue
		}
		c := catalog.MovePartitions{Begun: s.host.Clock.Wall().UnixMilli(), Moves: lostReplicas(s.Catalog(), renewAtOnce)}
		if len(c.Moves) == 0 {
			w.Wait()
			continue
		}
		c.Origin = catalog.OriginAutomatic
		c.Reason = fmt.Sprintf("a broker has lost its disk, and %d partitions have replicas there", len(c.Moves))
		if !s.newToken(c.Token[:]) {
			return
		}
		if r := s.Change(c, s.host.Clock.Now().Add(proposalTimeout)); r.Error != wire.ErrNone {
			s.limited.Warn("failed to reassign the partitions of a lost disk; retrying",
				"error", r.Error, "reason", r.Message)
		}
		s.host.Clock.Sleep(renewEvery)
	}
}

// lostReplicas returns reassignments for the partitions with a replica in a lost directory whose broker has rejoined.
// It adds none beyond limit, counting the moves in progress. It is a pure function.
func lostReplicas(image *catalog.Image, limit int) []catalog.Reassignment {
	lost := map[uint64]bool{}
	for id, listed := range image.Shards.All {
		if listed.Fence != nil { // the rescuer handles fenced shards
			continue
		}
		var left []catalog.Member
		back := 0
		for _, m := range listed.Members {
			if !declaredLost(image, m.Directory) {
				left = append(left, m)
				continue
			}
			if b, ok := image.Broker(m.Node); ok && !b.Fenced && b.Directory != m.Directory {
				back++
			}
		}
		// An ordinary move needs a quorum in its source shard.
		if back > 0 && listed.Suffice(left) && listed.Partitions > 0 {
			lost[uint64(id)] = true
		}
	}
	limit -= image.Moves.Len()
	if len(lost) == 0 || limit <= 0 {
		return nil
	}
	var all []catalog.Reassignment
	for t := range image.StoredTopics {
		for p := range t.Partitions {
			id := catalog.PartitionID{Topic: t.ID, Index: int32(p)}
			if !lost[t.Partitions[p].Shard] || len(all) >= limit {
				continue
			}
			if _, moves := image.Moves.Get(id); moves {
				continue
			}
			all = append(all, catalog.Reassignment{ID: id, Replicas: t.Partitions[p].Replicas})
		}
	}
	return all
}
