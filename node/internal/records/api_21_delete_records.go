package records

import (
	"fmt"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/shard"
)

// deleteRecords advances the log start of partitions, and returns the new starts once they are durable. Offset -1 is the log end.
// All partitions are queued before any is awaited.
func (s *Service) deleteRecords(c *core.Request, q *wire.DeleteRecordsRequest) wire.Message {
	image := s.broker.Store.Catalog()
	deadline := c.ChangeDeadline(q.TimeoutMs)
	a := wire.NewDeleteRecordsResponse()
	var pending []*shard.Pending
	for i := range q.Topics {
		t := &q.Topics[i]
		results := make([]wire.DeleteRecordsResponsePartitionResult, len(t.Partitions))
		topic, ok := image.Topic(t.Name)
		denied := c.Authorize(core.OnTopic(access.Delete, t.Name))
		for j, p := range t.Partitions {
			r := &results[j]
			r.SetDefaults()
			r.PartitionIndex, r.LowWatermark = p.PartitionIndex, -1
			switch {
			case denied != wire.ErrNone:
				r.ErrorCode = denied
			case catalog.IsInternal(t.Name) && ok:
				r.ErrorCode = wire.ErrInvalidTopicException
			case ok && !s.broker.TopicConfig(image, topic).Delete:
				r.ErrorCode = wire.ErrPolicyViolation
			case ok && adminapi.OwnTopicHolds(t.Name) != "": // an earlier release may have let it get another policy
				r.ErrorCode = wire.ErrPolicyViolation
			}
			pending = append(pending, s.deleteBelow(c, t.Name, p, r))
		}
		a.Topics = append(a.Topics, wire.DeleteRecordsResponseTopicResult{Name: t.Name, Partitions: results})
	}
	for i := range a.Topics {
		for j := range a.Topics[i].Partitions {
			r := &a.Topics[i].Partitions[j]
			if pending[0] != nil {
				awaitDelete(c, pending[0], deadline, r)
				if r.ErrorCode == wire.ErrNone {
					c.AuditChange(core.OnTopic(access.Delete, a.Topics[i].Name), fmt.Sprintf("records of partition %d deleted below offset %d", r.PartitionIndex, r.LowWatermark))
				}
			}
			pending = pending[1:]
		}
	}
	return a
}

// deleteBelow queues the deletion in one partition. It returns nil if that is rejected.
func (s *Service) deleteBelow(c *core.Request, topic string, p wire.DeleteRecordsRequestPartition, r *wire.DeleteRecordsResponsePartitionResult) *shard.Pending {
	if r.ErrorCode != wire.ErrNone {
		return nil
	}
	at, code := s.broker.Cluster.LeaderPartition(s.broker.Store.Catalog(), topic, p.PartitionIndex, -1)
	r.ErrorCode = code
	if code != wire.ErrNone {
		return nil
	}
	if p.Offset < -1 { // the shard checks the upper limit, because the end of a deposed leader is outdated
		r.ErrorCode = wire.ErrOffsetOutOfRange
		return nil
	}
	pending := at.Shard.DeleteRecords(at.ID, p.Offset)
	return pending
}

func awaitDelete(c *core.Request, pending *shard.Pending, deadline host.Instant, r *wire.DeleteRecordsResponsePartitionResult) {
	result, ok := core.AwaitOutcome(c, pending, min(deadline, c.Now().Add(time.Minute)))
	if !ok {
		r.ErrorCode = wire.ErrRequestTimedOut
		return
	}
	if r.ErrorCode = result.Error; r.ErrorCode == wire.ErrNone {
		r.LowWatermark = result.LogStart
	}
}
