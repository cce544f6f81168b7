package clusteradmin

import (
	"millrace/internal/api/health"
	"millrace/node/catalog"
)

// droppedTails reports the partitions that are offline because their replica here may lack its last writes. The
// metadata does not show that.
func (s *Service) droppedTails(image *catalog.Image) (all []Problem) {
	waits, id := s.broker.Store.TailWaits(image), s.broker.Config.NodeID
	if len(waits) == 0 {
		return nil
	}
	for _, t := range image.Topics.All {
		for i, p := range t.Partitions {
			if w, ok := waits[p.Shard]; ok {
				health.TopicPartition{Topic: t.Name, Index: i}.AddTo(&all, health.OfWaitingReplica(id, w.Awaited))
			}
		}
	}
	return all
}

// waitingQuorum reports that the controller quorum has no leader for the same reason. Any voter may report that, since
// the one that has dropped the write cannot finish its start.
func (s *Service) waitingQuorum() []Problem {
	w, waits := s.broker.Store.QuorumWait()
	if !waits {
		return nil
	}
	return []Problem{health.OfWaitingQuorum(w.Dropped, w.Awaited)}
}
