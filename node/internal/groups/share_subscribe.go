package groups

import (
	"math"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group/sharegroup"
	"millrace/node/internal/core"
)

// subscribeQueue serves adminapi.CallQueueSubscribe. It needs the permissions of a consumer, which could do the same.
func (s *Service) subscribeQueue(c *core.Request, q *adminapi.QueueSubscribeRequest) (*struct{}, error) {
	id := string(q.Group)
	for _, need := range []core.Permission{core.OnGroup(access.Read, id), core.OnTopic(access.Read, q.Topic)} {
		if code := c.Authorize(need); code != wire.ErrNone {
			return nil, code
		}
	}
	if len(id) > math.MaxInt16 {
		return nil, wire.ErrInvalidGroupId
	}
	s.ensureTopicForJoin(c, id)
	image := c.LatestCatalog()
	topic, exists := image.Topic(q.Topic)
	if !exists {
		return nil, wire.ErrUnknownTopicOrPartition
	}
	subscription := holdSubscription{group: id, topics: []string{q.Topic}, creates: true}
	if err := core.ResultError(s.admitSubscription(c, image, subscription)); err != nil {
		return nil, err
	}
	r := s.writeKind(c, id, &sharegroup.Subscribe{Topic: groupTopic(topic), Earliest: q.Earliest})
	if r.Error != wire.ErrNone {
		return nil, r.Error
	}
	c.AuditChange(core.OnGroup(access.Read, id), "share group subscribed to topic "+q.Topic)
	return &struct{}{}, nil
}
