package store

import (
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/level"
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
		if done := switchedToLostDisks(s.Catalog()); len(done) > 0 {
			s.Change(catalog.FinishMoves{Done: done}, s.host.Clock.Now().Add(proposalTimeout))
			s.host.Clock.Sleep(renewEvery)
			continue
		}
		c := catalog.MovePartitions{Begun: s.host.Clock.Wall().UnixMilli(), Moves: lostReplicas(s.Catalog(), renewAtOnce)}
		c.Moves = s.Movable(s.Catalog(), c.Moves)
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

// switchedToLostDisks returns the decided moves whose new replicas are all declared lost. No leader will finish them, and
// only their end makes the old brokers set aside and report the last copies.
func switchedToLostDisks(image *catalog.Image) (all []catalog.Numbered) {
	survives := func(m catalog.Member) bool { return !declaredLost(image, m.Directory) }
	for _, m := range image.Moves.All {
		to, listed := image.Shard(m.To)
		// Below level 10, an old broker may run a release that would delete its copy.
		if m.Decided && listed && image.Level() >= level.Ten && !slices.ContainsFunc(to.Members, survives) {
			all = append(all, catalog.Numbered{ID: m.ID, Number: m.Number})
		}
	}
	return all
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
