package store

import (
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/store/internal/peercall"
)

// relieveFenced is the task that requests the leadership of shards that a fenced broker still leads, since clients are
// not directed to that broker. The followers must ask, because it may be cut off from the controller and not know that
// it is fenced.
func (s *Set) relieveFenced(w host.Waiter) {
	s.WatchCatalog(w)
	for !s.tasks.Stopped() {
		image := s.Catalog()
		fenced := fencedBrokers(image)
		if len(fenced) == 0 || slices.Contains(fenced, s.o.Node) {
			w.Wait()
			continue
		}
		next := s.peers.Deadline(transferRetry)
		for id, shard := range s.shards.Load().All {
			leader := shard.Status().LeaderNode
			if id != 0 && slices.Contains(fenced, leader) && s.Alive(leader) && s.leaving.Load() == 0 && !s.Disk().Withdrawn {
				s.askTransfer(leader, uint64(id), s.o.Node)
			}
		}
		for !s.tasks.Stopped() && w.WaitUntil(next) {
		}
	}
}

func fencedBrokers(image *catalog.Image) (nodes []int32) {
	for _, b := range image.Brokers.All {
		if b.Fenced {
			nodes = append(nodes, b.Node)
		}
	}
	return nodes
}

// askTransfer asks a shard's leader to transfer leadership. It ignores errors: callers watch the leader, and ask again.
func (s *Set) askTransfer(leader int32, shard uint64, to int32) {
	if response, err := s.peers.Call(leader, peercall.Transfer, encodeTransfer(shard, to),
		s.host.Clock.Now().Add(transferRetry)); err == nil {
		response.Release()
	}
}
