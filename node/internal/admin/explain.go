package admin

import (
	"encoding/binary"
	"encoding/json"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/internal/reassignment"
)

// DiskStatus is what DescribeLogDirs tells about the disk beyond Kafka's protocol.
type DiskStatus struct {
	// Full says that produces are refused because of it.
	Full bool `json:"full"`
}

// AskBalance is the byte that asks DescribeLogDirs for a BalanceStatus.
const AskBalance = 2

// explain answers what DescribeLogDirs was asked beyond Kafka's protocol, by a tagged field. One of a single byte asks for a
// DiskStatus, or, when it is AskBalance, for a BalanceStatus: with the reasons for the one partition that is named, or with everything. One of 8 bytes is an offset, and asks why there is a record at it in the one partition that is named, or none: the
// answer is a partition.Explanation. Both are JSON.
//
// The caller has checked DESCRIBE on the cluster, which covers topic names, sizes and replicas. Offsets of a topic need DESCRIBE on
// it, records READ, and its configs DESCRIBE_CONFIGS.
func (s *Service) explain(c *core.Request, q *wire.DescribeLogDirsRequest) ([]byte, wire.ErrorCode) {
	if len(q.MillraceExplain) == 1 {
		return s.explainBroker(c, q), wire.ErrNone
	}
	if len(q.MillraceExplain) != 8 || len(q.Topics) != 1 || len(q.Topics[0].Partitions) != 1 {
		return nil, wire.ErrNone
	}
	if code := c.Authorize(core.OnTopic(access.Read, q.Topics[0].Topic)); code != wire.ErrNone {
		return nil, code
	}
	return s.explainOffset(c, q), wire.ErrNone
}

func (s *Service) explainBroker(c *core.Request, q *wire.DescribeLogDirsRequest) []byte {
	var told any = DiskStatus{Full: !s.broker.Store.Space().Produce}
	if q.MillraceExplain[0] == AskBalance {
		var balance reassignment.BalanceStatus
		c.Blocked(func() { balance = s.reassignment.Explain(q.Topics) })
		if balance.Left != nil && !c.Allowed(core.OnTopic(access.Describe, q.Topics[0].Topic)) {
			balance.Left = nil
		}
		told = balance
	}
	text, err := json.Marshal(told)
	if err != nil {
		return nil
	}
	return text
}

func (s *Service) explainOffset(c *core.Request, q *wire.DescribeLogDirsRequest) []byte {
	b := s.broker
	image := b.Store.Catalog()
	topic, ok := image.Topic(q.Topics[0].Topic)
	if !ok {
		return nil
	}
	at, code := b.Cluster.Follow(topic.ID, q.Topics[0].Partitions[0])
	if code != wire.ErrNone {
		return nil
	}
	offset := int64(binary.BigEndian.Uint64(q.MillraceExplain))
	e, err := at.Log.Explain(offset, b.ShardSettings(image, topic).Compaction, b.Host.Clock.Wall().UnixMilli())
	if err != nil {
		b.Host.Log.Warn("an offset cannot be explained", "partition", at.ID, "offset", offset, "reason", err)
		return nil
	}
	if e.Compaction != nil && !c.Allowed(core.OnTopic(access.DescribeConfigs, topic.Name)) {
		e.Compaction.MinRatio, e.Compaction.DeleteRetentionMs = -1, -1
	}
	text, err := json.Marshal(e)
	if err != nil {
		return nil
	}
	return text
}
