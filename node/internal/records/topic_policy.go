package records

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/internal/core"
	"millrace/partition"
)

// copyTimeMs is the time that a copy is assumed to need for the records of one segment.
const copyTimeMs = 60_000

// topicPolicy serves adminapi.CallTopicPolicy.
func (s *Service) topicPolicy(c *core.Request, q *adminapi.TopicPolicyRequest) (*adminapi.TopicPolicy, error) {
	if code := c.Authorize(core.OnTopic(access.Write, q.Topic)); code != wire.ErrNone {
		return nil, code
	}
	image := c.LatestCatalog()
	layers, policy := s.broker.Layers(image), &adminapi.TopicPolicy{RetentionMs: -1}
	t, exists := image.Topic(q.Topic)
	if !exists {
		t, policy.NewPartitions = &catalog.Topic{}, int32(layers.Int("num.partitions"))
	}
	topic := layers.Topic(t.Configs)
	policy.Compacted, policy.Upserts = topic.Compact, config.TableUpserts(t.Configs)
	if topic.Delete && !topic.RetentionPaused && !topic.LogAppendTime {
		policy.RetentionMs = topic.RetentionMs
	}
	return policy, nil
}

// segmentRoom serves adminapi.CallSegmentRoom.
func (s *Service) segmentRoom(c *core.Request, q *adminapi.SegmentRoomRequest) (*adminapi.SegmentRoom, error) {
	if code := c.Authorize(core.OnTopic(access.Write, q.Topic)); code != wire.ErrNone {
		return nil, code
	}
	image := c.LatestCatalog()
	t, exists := image.Topic(q.Topic)
	if !exists {
		t = &catalog.Topic{Name: q.Topic}
	}
	layers := s.broker.Layers(image)
	topic := layers.Topic(t.Configs)
	roll := core.RollConfig(&topic)
	var active partition.SegmentInfo
	if exists {
		at, code := s.broker.Cluster.LeaderPartition(image, q.Topic, q.Partition, -1)
		if code != wire.ErrNone {
			return nil, code
		}
		view := at.Log.View()
		_, active = view.SegmentsFrom(view.RolledEnd())
		roll = roll.Jittered(at.ID)
	}
	if image.FullNamespaceOf(q.Topic) != nil { // each retention check rolls its segments
		return &adminapi.SegmentRoom{}, nil
	}
	early, ageMs := s.broker.Store.Retention.EarlyRollOf(image, t), int64(0)
	if active.Bytes > 0 {
		ageMs = s.broker.Store.AgreedWall().UnixMilli() - active.FirstWall
	}
	if ageMs+copyTimeMs > early.AgeMs {
		return &adminapi.SegmentRoom{}, nil
	}
	if tiering := topic.Tiering; tiering.Enabled && !tiering.CopyDisabled && !topic.Compact {
		if rollsForUpload(tiering, layers.Int("remote.upload.max.wait.ms")-ageMs) {
			return &adminapi.SegmentRoom{}, nil
		}
	}
	bytes, maxTimestamp := roll.Room(active, q.Timestamp)
	bytes = min(bytes, max(early.Bytes-active.Bytes, 0))
	return &adminapi.SegmentRoom{Bytes: bytes, MaxTimestamp: maxTimestamp}, nil
}

// rollsForUpload reports whether tiering may roll the active segment during a copy. waitMs is what the segment has
// left of remote.upload.max.wait.ms.
func rollsForUpload(t config.Tiering, waitMs int64) bool {
	expiresLocally := t.LocalMs >= 0 && t.LocalMs < copyTimeMs
	return waitMs < copyTimeMs || expiresLocally || t.LocalBytes == 0
}
