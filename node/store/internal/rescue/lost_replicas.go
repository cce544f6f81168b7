package rescue

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
)

// A broker that rejoins with an empty directory has none of its replicas, and the members of a data shard never change.
// The active controller therefore reassigns the affected partitions to the same brokers, which creates shards that
// include the new directory.

const (
	// RenewEvery is the pause between two rounds of reassignments that restore lost replicas.
	RenewEvery = time.Second
	// renewAtOnce is the number of moves in the cluster at which no more are started to restore lost replicas.
	renewAtOnce = 1000
)

// RenewShards is the task that, on the active controller, restores the replicas of brokers whose disk was replaced.
func (s *Manager) RenewShards(w host.Waiter) {
	s.Node.WatchCatalog(w)
	s.Changes.Add(w)
	for !s.Tasks.Stopped() {
		own, ok := s.Shards.Load().Get(0)
		if !ok || !own.Status().Serving || s.Node.Catalog().Gone.Len() == 0 {
			w.Wait()
			continue
		}
		if done := recovery.SwitchedToLostDisks(s.Node.Catalog()); len(done) > 0 {
			s.Node.Change(catalog.FinishMoves{Done: done}, s.Peers.Deadline(proposalTimeout))
			s.Host.Clock.Sleep(RenewEvery)
			continue
		}
		c := catalog.MovePartitions{Begun: s.Host.Clock.Wall().UnixMilli()}
		c.Moves = recovery.LostReplicas(s.Node.Catalog(), renewAtOnce)
		c.Moves = s.Moves.Movable(s.Node.Catalog(), c.Moves)
		if len(c.Moves) == 0 {
			w.Wait()
			continue
		}
		c.Origin = catalog.OriginAutomatic
		c.Reason = fmt.Sprintf("a broker has lost its disk, and %d partitions have replicas there", len(c.Moves))
		if !s.Tasks.NewToken(c.Token[:]) {
			return
		}
		if r := s.Node.Change(c, s.Peers.Deadline(proposalTimeout)); r.Error != wire.ErrNone {
			s.Limited.Warn("failed to reassign the partitions of a lost disk; retrying",
				"error", r.Error, "reason", r.Message)
		}
		s.Host.Clock.Sleep(RenewEvery)
	}
}
