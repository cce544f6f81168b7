package clusteradmin

import (
	"encoding/binary"
	"encoding/json"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
	"millrace/node/store"
)

// isAdminCall reports whether a payload is for package adminapi, and not one of the binary payloads of explain.
func isAdminCall(payload []byte) bool { return len(payload) > 1 && len(payload) != 8 }

// explain serves the tagged field of DescribeLogDirs. All results are JSON. The payload selects one:
//
//	AskBalance       a BalanceStatus: the reasons for the one named partition, or the whole status
//	any other byte   a DiskStatus
//	8 bytes          an explain.Explanation of why the one named partition has or lacks a record at that offset
//
// The caller has checked DESCRIBE on the cluster, which covers topic names, sizes and replicas. A topic's offsets need DESCRIBE
// on the topic, its records READ, and its configs DESCRIBE_CONFIGS.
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
	var told any = adminapi.DiskStatus{
		Full: !s.broker.Store.Space().Produce, FullWAL: s.broker.Store.FullWALDir(), FullInodes: s.broker.Store.DirWithoutInodes(),
	}
	if q.MillraceExplain[0] == adminapi.AskBalance {
		var balance adminapi.BalanceStatus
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
	compaction := b.ConfiguredSettings(image, topic).Compaction
	if compaction != nil {
		compaction = new(compaction.WithHolds(at.Log.View(), b.Store.Cleaner.Holds(at.Shard, at.ID)))
	}
	e, err := at.Log.Explain(offset, compaction, b.Host.Clock.Wall().UnixMilli())
	if err != nil {
		b.Host.Log.Warn("failed to explain an offset", "partition", at.ID, "offset", offset, "reason", err)
		return nil
	}
	stuck := slices.ContainsFunc(b.Store.Cleaner.Stuck(), func(x store.StuckCompaction) bool { return x.ID == at.ID })
	if stuck && e.Compaction != nil {
		e.Compaction.To, e.Compaction.Held = e.Cleaned, "compaction is stuck; see `millrace cluster health`"
	}
	if e.Compaction != nil && b.Store.Policies.Delay() >= deletionsWarnAfter {
		e.Compaction.To, e.Compaction.Held = e.Cleaned, "compaction waits for a controller"
	}
	if e.Compaction != nil && image.AwaitsReview(topic.ID) {
		e.Compaction.To, e.Compaction.Held = e.Cleaned, "compaction is paused until `millrace recover retention`"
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
