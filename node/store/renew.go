package store

import (
	"fmt"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
)

// A broker that has come back with an empty directory lacks all of its replicas. Their shards keep the old directory among their
// members for ever. So the catalog's leader has their partitions moved to the same brokers, which makes shards with the new one.

const (
	// renewEvery is how often the leader looks again while something is to be renewed.
	renewEvery = time.Second
	// renewAtOnce bounds the partitions that are under way for this.
	renewAtOnce = 1000
)

// renewShards is the task that does that.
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
		c.Reason = fmt.Sprintf("a broker has lost its disk, and %d partitions have replicas there", len(c.Moves))
		if !s.newToken(c.Token[:]) {
			return
		}
		if r := s.Change(c, s.host.Clock.Now().Add(servedFor)); r.Error != wire.ErrNone {
			s.host.Log.Warn("failed to reassign the partitions of a lost disk; retrying", "error", r.Error, "reason", r.Message)
		}
		s.host.Clock.Sleep(renewEvery)
	}
}

// lostReplicas are partitions with a replica in a directory that is gone, whose broker is there with another one. With those that
// are under way they are no more than so many. It is a pure function.
func lostReplicas(image *catalog.Image, most int) []catalog.Reassignment {
	lost := map[uint64]bool{}
	for id, made := range image.Shards.All {
		if made.Fence != nil { // see rescuer
			continue
		}
		gone, back := 0, 0
		for _, m := range made.Members {
			if !replaced(image, m.Directory) {
				continue
			}
			gone++
			if b, ok := image.Broker(m.Node); ok && !b.Fenced && b.Directory != m.Directory {
				back++
			}
		}
		lost[uint64(id)] = back > 0 && gone <= (len(made.Members)-1)/2 // nobody can move it on without a majority
	}
	most -= image.Moves.Len()
	var all []catalog.Reassignment
	for t := range image.StoredTopics {
		for p := range t.Partitions {
			id := catalog.PartitionID{Topic: t.ID, Index: int32(p)}
			if _, moves := image.Moves.Get(id); moves || !lost[t.Partitions[p].Shard] || len(all) >= most {
				continue
			}
			all = append(all, catalog.Reassignment{ID: id, Replicas: t.Partitions[p].Replicas})
		}
	}
	return all
}
