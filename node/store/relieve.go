package store

import (
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
)

// relieveFenced is the task that takes over the shards that a fenced broker still leads, since no client is sent there. That broker may
// not hear the catalog, and so not know that it is fenced: its followers ask.
func (s *Set) relieveFenced(w host.Waiter) {
	s.WatchCatalog(w)
	for !s.stopped() {
		image := s.Catalog()
		fenced := fencedBrokers(image)
		if len(fenced) == 0 || slices.Contains(fenced, s.o.Node) {
			w.Wait()
			continue
		}
		next := s.host.Clock.Now().Add(electAgain)
		for id, shard := range s.shards.Load().All {
			if leader := shard.Status().LeaderNode; id != 0 && slices.Contains(fenced, leader) && s.Alive(leader) && s.leaving.Load() == 0 {
				s.askTransfer(leader, uint64(id), s.o.Node)
			}
		}
		for !s.stopped() && w.WaitUntil(next) {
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

// askTransfer asks the node that leads a shard to hand it to another. An error shows by what does not happen.
func (s *Set) askTransfer(leader int32, shard uint64, to int32) {
	if answer, err := s.links.Call(leader, callTransfer, encodeTransfer(shard, to), s.host.Clock.Now().Add(electAgain)); err == nil {
		answer.Release()
	}
}
