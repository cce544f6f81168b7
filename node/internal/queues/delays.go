package queues

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/internal/core"
)

// delays serves adminapi.CallQueueDelays.
func (s *Service) delays(c *core.Request, q *adminapi.QueueDelaysRequest) (*adminapi.QueueDelays, error) {
	if code := c.Authorize(core.OnTopic(access.Describe, q.Topic)); code != wire.ErrNone {
		return nil, code
	}
	image := c.LatestCatalog()
	t, exists := image.Topic(q.Topic)
	if !exists {
		return &adminapi.QueueDelays{}, nil // a produce request would create it with the defaults
	}
	topic := s.broker.TopicConfig(image, t)
	return &adminapi.QueueDelays{
		AtTimestamp: topic.DeliverAtTimestamp, LogAppendTime: topic.LogAppendTime, MaxAheadMs: topic.TimestampAfterMs,
	}, nil
}
