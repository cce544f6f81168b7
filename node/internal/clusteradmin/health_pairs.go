package clusteradmin

import (
	"fmt"

	"millrace/internal/api/health"
	"millrace/node/catalog"
)

// droppedTails reports the partitions that are offline because their replica here may lack its last writes. The
// metadata lists that replica as eligible, so no other broker can explain why it does not lead.
func (s *Service) droppedTails(image *catalog.Image) (all []Problem) {
	awaited, id := s.broker.Store.AwaitedPeers(image), s.broker.Config.NodeID
	if len(awaited) == 0 {
		return nil
	}
	for _, t := range image.Topics.All {
		for i, p := range t.Partitions {
			if peer, waits := awaited[p.Shard]; waits {
				health.TopicPartition{Topic: t.Name, Index: i}.AddTo(&all, awaitsPeer(id, peer))
			}
		}
	}
	return all
}

func awaitsPeer(id, peer int32) Problem {
	message := fmt.Sprintf("no leader, since broker %d waits for broker %d", id, peer)
	p := health.Offline.Because(health.OnBroker(id), message,
		fmt.Sprintf("broker %d dropped a torn or corrupt write at its start, "+
			"so broker %d may have the only copy of acknowledged records", id, peer))
	p.Action = fmt.Sprintf("start or reconnect broker %d; if its disk is lost for good, "+
		"see `millrace recover partitions --help`", peer)
	return p
}
