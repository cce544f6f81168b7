package groups

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// offsetDelete removes committed offsets of topics that no member of the group subscribes to.
func (s *Service) offsetDelete(c *core.Request, q *wire.OffsetDeleteRequest) wire.Message {
	a := wire.NewOffsetDeleteResponse()
	if a.ErrorCode = c.Authorize(core.OnGroup(access.Delete, q.GroupId)); a.ErrorCode != wire.ErrNone {
		return a
	}
	image := c.LatestCatalog()
	r := &group.OffsetDeleteRequest{GroupID: q.GroupId}
	refused := make([]bool, len(q.Topics))
	for i, t := range q.Topics {
		topic, ok := image.Topic(t.Name)
		asked := group.FetchTopic{Topic: t.Name}
		answer := wire.OffsetDeleteResponseTopic{Name: t.Name}
		denied := c.Authorize(core.OnTopic(access.Read, t.Name))
		for _, p := range t.Partitions {
			if denied != wire.ErrNone {
				answer.Partitions = append(answer.Partitions, wire.OffsetDeleteResponsePartition{PartitionIndex: p.PartitionIndex, ErrorCode: denied})
				continue
			}
			if !ok || p.PartitionIndex < 0 || int(p.PartitionIndex) >= len(topic.Partitions) {
				answer.Partitions = append(answer.Partitions, wire.OffsetDeleteResponsePartition{
					PartitionIndex: p.PartitionIndex, ErrorCode: wire.ErrUnknownTopicOrPartition,
				})
				continue
			}
			asked.Partitions = append(asked.Partitions, p.PartitionIndex)
		}
		r.Topics, a.Topics, refused[i] = append(r.Topics, asked), append(a.Topics, answer), len(answer.Partitions) > 0
	}
	deleted := WriteGroup[*group.OffsetDeleteResponse](s, c, q.GroupId, r)
	if a.ErrorCode = deleted.Error; a.ErrorCode != wire.ErrNone {
		a.Topics = nil
		return a
	}
	for i, t := range deleted.Topics {
		for _, p := range t.Partitions {
			a.Topics[i].Partitions = append(a.Topics[i].Partitions, wire.OffsetDeleteResponsePartition{
				PartitionIndex: p.Partition, ErrorCode: p.Error,
			})
		}
	}
	a.Topics = core.MoveToFront(a.Topics, refused) // as in Kafka
	return a
}
