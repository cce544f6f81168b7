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
				problem := health.OfWaitingReplica(id, w.Awaited, s.running(image, w.Awaited))
				health.TopicPartition{Topic: t.Name, Index: i}.AddTo(&all, problem)
			}
		}
	}
	return all
}

// running returns those of the brokers that are known to respond on their peer address.
func (s *Service) running(image *catalog.Image, brokers []int32) (found []int32) {
	for _, id := range brokers {
		if _, unjoined := s.broker.Store.Unjoined(image, id); unjoined || s.broker.Store.Alive(id) {
			found = append(found, id)
		}
	}
	return found
}

// waitingQuorum reports that the controller quorum has no leader for the same reason. Any voter may report that, since
// the one that has dropped the write cannot finish its start.
func (s *Service) waitingQuorum() []Problem {
	if wait := s.broker.Store.FollowWait(); wait != "" {
		p := health.MetadataQuorum.Because(health.OnBroker(s.broker.Config.NodeID),
			"the controller quorum was recovered on another broker", wait)
		p.Action = "wait; if the recovery was a mistake, stop the recovered broker " +
			"(docs/recovering.md#a-recovery-was-refused)"
		return []Problem{p}
	}
	w, waits := s.broker.Store.QuorumWait()
	if !waits {
		return nil
	}
	return []Problem{health.OfWaitingQuorum(w.Dropped, w.Awaited)}
}
