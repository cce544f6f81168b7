package store

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/recovery"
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
	for !s.tasks.Stopped() {
		own, ok := s.shards.Load().Get(0)
		if !ok || !own.Status().Serving || s.Catalog().Gone.Len() == 0 {
			w.Wait()
			continue
		}
		if done := recovery.SwitchedToLostDisks(s.Catalog()); len(done) > 0 {
			s.Change(catalog.FinishMoves{Done: done}, s.peers.Deadline(proposalTimeout))
			s.host.Clock.Sleep(renewEvery)
			continue
		}
		c := catalog.MovePartitions{Begun: s.host.Clock.Wall().UnixMilli()}
		c.Moves = recovery.LostReplicas(s.Catalog(), renewAtOnce)
		c.Moves = s.Movable(s.Catalog(), c.Moves)
		if len(c.Moves) == 0 {
			w.Wait()
			continue
		}
		c.Origin = catalog.OriginAutomatic
		c.Reason = fmt.Sprintf("a broker has lost its disk, and %d partitions have replicas there", len(c.Moves))
		if !s.tasks.NewToken(c.Token[:]) {
			return
		}
		if r := s.Change(c, s.peers.Deadline(proposalTimeout)); r.Error != wire.ErrNone {
			s.limited.Warn("failed to reassign the partitions of a lost disk; retrying",
				"error", r.Error, "reason", r.Message)
		}
		s.host.Clock.Sleep(renewEvery)
	}
}
