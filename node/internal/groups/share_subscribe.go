package groups

import (
	"math"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/config"
	"millrace/node/group/sharegroup"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

// subscribeQueue serves adminapi.CallQueueSubscribe. It needs the permissions of a consumer, which could do the same.
func (s *Service) subscribeQueue(c *core.Request, q *adminapi.QueueSubscribeRequest) (*struct{}, error) {
	id := string(q.Group)
	if code := authorizeWorker(c, id, q.Topic); code != wire.ErrNone {
		return nil, code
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

// authorizeWorker checks the permissions of a consumer, and the length of its group's ID.
func authorizeWorker(c *core.Request, group, topic string) wire.ErrorCode {
	for _, need := range []core.Permission{core.OnGroup(access.Read, group), core.OnTopic(access.Read, topic)} {
		if code := c.Authorize(need); code != wire.ErrNone {
			return code
		}
	}
	if len(group) > math.MaxInt16 {
		return wire.ErrInvalidGroupId
	}
	return wire.ErrNone
}

// findQueue serves adminapi.CallQueueFind. The cluster metadata is confirmed last, so that a queue which exists is
// found without a controller.
func (s *Service) findQueue(c *core.Request, q *adminapi.QueueFindRequest) (*adminapi.QueueFound, error) {
	id := string(q.Group)
	if code := authorizeWorker(c, id, q.Topic); code != wire.ErrNone {
		return nil, code
	}
	hasStart := func(image *catalog.Image) bool {
		_, set := image.Configs(catalog.ResourceGroup, id).Get(config.ShareOffsetReset)
		return set
	}
	image := catalogWith(c, []string{q.Topic})
	if hasStart(image) {
		return &adminapi.QueueFound{}, nil
	}
	if topic, exists := image.Topic(q.Topic); exists {
		var code wire.ErrorCode
		c.Blocked(func() { _, code = s.Subscription(share.Key{Group: id, Topic: topic.ID}, Deadline(c)) })
		if code != wire.ErrGroupIdNotFound && code != wire.ErrUnknownTopicId {
			return &adminapi.QueueFound{}, code.Err()
		}
	}
	return &adminapi.QueueFound{Missing: !hasStart(c.LatestCatalog())}, nil
}
