package groups

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group/sharegroup"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

// deleteShareGroupOffsets deletes the queues that a share group without members has in some topics.
func (s *Service) deleteShareGroupOffsets(c *core.Request, q *wire.DeleteShareGroupOffsetsRequest) wire.Message {
	if code := c.Authorize(core.OnGroup(access.Delete, q.GroupId)); code != wire.ErrNone {
		return &wire.DeleteShareGroupOffsetsResponse{ErrorCode: code, ErrorMessage: core.AuthorizationMessage(code)}
	}
	image := c.LatestCatalog()
	a, remove := wire.NewDeleteShareGroupOffsetsResponse(), &sharegroup.DeleteOffsets{}
	var results []int // indexes in a.Responses of remove.Topics
	for i, t := range q.Topics {
		result := wire.DeleteShareGroupOffsetsResponseTopic{TopicName: t.TopicName}
		if code := c.Authorize(core.OnTopic(access.Read, t.TopicName)); code != wire.ErrNone {
			result.ErrorCode, result.ErrorMessage = code, core.AuthorizationMessage(code)
		} else if topic, ok := image.Topic(t.TopicName); ok {
			remove.Topics, results = append(remove.Topics, wire.UUID(topic.ID)), append(results, i)
		} else {
			result.ErrorCode, result.ErrorMessage = wire.ErrUnknownTopicOrPartition, core.NullString(core.NotHostedMessage)
		}
		a.Responses = append(a.Responses, result)
	}
	removed := func(key share.Key) bool { return slices.Contains(remove.Topics, key.Topic) }
	if code, why := s.checkLocks(c, q.GroupId, removed); code != wire.ErrNone {
		return &wire.DeleteShareGroupOffsetsResponse{ErrorCode: code, ErrorMessage: core.NullString(why)}
	}
	r := s.writeKind(c, q.GroupId, remove)
	if r.Error != wire.ErrNone {
		return &wire.DeleteShareGroupOffsetsResponse{ErrorCode: r.Error, ErrorMessage: core.NullString(r.ErrorMessage)}
	}
	var deleted []string
	for i, had := range r.Body.([]bool) {
		result := &a.Responses[results[i]]
		if had {
			result.TopicId, deleted = remove.Topics[i], append(deleted, result.TopicName)
		} else {
			result.ErrorCode, result.ErrorMessage = wire.ErrUnknownTopicOrPartition, core.NullString("There is no offset information to delete.")
		}
	}
	if len(deleted) > 0 {
		c.AuditChange(core.OnGroup(access.Delete, q.GroupId), "share group offsets deleted: "+auditList(deleted, len(deleted)))
		s.deliverPending(c, q.GroupId, c.Now().Add(sharegroup.OrderTimeout))
	}
	return a
}
