package records

import (
	"time"

	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/partition"
)

// describeProducers lists the idempotent producers of partitions (KIP-664). Every replica responds from its applied state, which
// on the leader includes everything acknowledged with acks=all.
func (s *Service) describeProducers(c *core.Request, q *wire.DescribeProducersRequest) wire.Message {
	a := wire.NewDescribeProducersResponse()
	image := s.broker.Store.Catalog()
	deadline := c.Now().Add(5 * time.Second)
	asked := map[partition.ID]*host.Future[[]partition.ProducerState]{} // a small request must not cause a large response
	for i := range q.Topics {
		t := &q.Topics[i]
		answer := wire.NewDescribeProducersResponseTopicResponse()
		answer.Name = t.Name
		denied := c.Authorize(core.OnTopic(access.Read, t.Name))
		for _, index := range t.PartitionIndexes {
			p := wire.NewDescribeProducersResponsePartitionResponse()
			p.PartitionIndex = index
			if denied != wire.ErrNone {
				p.ErrorCode, p.ErrorMessage = denied, core.AuthorizationMessage(denied)
				answer.Partitions = append(answer.Partitions, p)
				continue
			}
			id, code, why := s.findProducers(image, t.Name, index, asked)
			p.ErrorCode, p.ErrorMessage = code, core.NullString(why)
			if code == wire.ErrNone {
				fillProducers(c, &p, asked[id], deadline)
			}
			answer.Partitions = append(answer.Partitions, p)
		}
		a.Topics = append(a.Topics, answer)
	}
	return a
}

// findProducers requests the producers of a local replica. A duplicate partition is rejected.
func (s *Service) findProducers(image *catalog.Image, topic string, index int32,
	asked map[partition.ID]*host.Future[[]partition.ProducerState],
) (partition.ID, wire.ErrorCode, string) {
	if why := topicname.Problem(topic); why != "" {
		return partition.ID{}, wire.ErrInvalidTopicException, why
	}
	t, ok := image.Topic(topic)
	if !ok {
		return partition.ID{}, wire.ErrUnknownTopicOrPartition, core.NotHostedMessage
	}
	at, code := s.broker.Cluster.Follow(t.ID, index)
	switch {
	case code == wire.ErrUnknownTopicId:
		return at.ID, wire.ErrUnknownTopicOrPartition, core.NotHostedMessage
	case code == wire.ErrUnknownTopicOrPartition:
		return at.ID, code, core.NotHostedMessage
	case code != wire.ErrNone:
		return at.ID, code, ""
	case asked[at.ID] != nil:
		return at.ID, wire.ErrInvalidRequest, "The request names the partition more than once."
	}
	asked[at.ID] = at.Shard.Producers(at.ID)
	return at.ID, wire.ErrNone, ""
}

func fillProducers(c *core.Request, p *wire.DescribeProducersResponsePartitionResponse, f *host.Future[[]partition.ProducerState], deadline host.Instant) {
	list, ok := core.Await(c, f, deadline)
	if !ok {
		p.ErrorCode = wire.ErrNotLeaderOrFollower // the replica is closing
		return
	}
	for _, s := range list {
		p.ActiveProducers = append(p.ActiveProducers, wire.DescribeProducersResponseProducerState{
			ProducerId: s.ID, ProducerEpoch: int32(s.Epoch), LastSequence: s.LastSequence, LastTimestamp: s.LastTimestamp,
			CoordinatorEpoch: s.CoordinatorEpoch, CurrentTxnStartOffset: s.TransactionStart,
		})
	}
}
