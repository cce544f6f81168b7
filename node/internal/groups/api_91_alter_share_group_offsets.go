package groups

import (
	"fmt"
	"strings"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group/sharegroup"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

// alterShareGroupOffsets sets the start offsets of a share group without members. It succeeds once the coordinator has stored them.
// A partition whose leader is unavailable is not assigned until that has them too.
func (s *Service) alterShareGroupOffsets(c *core.Request, q *wire.AlterShareGroupOffsetsRequest) wire.Message {
	if code := c.Authorize(core.OnGroup(access.Read, q.GroupId)); code != wire.ErrNone {
		return &wire.AlterShareGroupOffsetsResponse{ErrorCode: code, ErrorMessage: core.AuthorizationMessage(code)}
	}
	s.ensureTopicForJoin(c, q.GroupId)
	image := c.LatestCatalog()
	a, alter := wire.NewAlterShareGroupOffsetsResponse(), &sharegroup.AlterOffsets{}
	var audited []string
	subscription := holdSubscription{group: q.GroupId}
	altered := map[share.Key]bool{}
	for _, t := range q.Topics {
		result := wire.AlterShareGroupOffsetsResponseTopic{TopicName: t.TopicName}
		denied := c.Authorize(core.OnTopic(access.Read, t.TopicName))
		found, _ := image.Topic(t.TopicName)
		topic := groupTopic(found)
		if denied == wire.ErrNone {
			result.TopicId = topic.ID
		}
		earlier := len(alter.Offsets)
		for _, p := range t.Partitions {
			r := wire.AlterShareGroupOffsetsResponsePartition{PartitionIndex: p.PartitionIndex}
			switch {
			case denied != wire.ErrNone:
				r.ErrorCode, r.ErrorMessage = denied, core.AuthorizationMessage(denied)
			case p.PartitionIndex < 0 || p.PartitionIndex >= topic.Partitions:
				r.ErrorCode, r.ErrorMessage = wire.ErrUnknownTopicOrPartition, core.NullString(core.NotHostedMessage)
			default:
				alter.Offsets = append(alter.Offsets, sharegroup.Offset{Topic: topic, Partition: p.PartitionIndex, Start: p.StartOffset})
				altered[share.Key{Group: q.GroupId, Topic: topic.ID, Partition: p.PartitionIndex}] = true
				if len(audited) < maxAudited {
					audited = append(audited, fmt.Sprintf("%s-%d=%d", topic.Name, p.PartitionIndex, p.StartOffset))
				}
			}
			result.Partitions = append(result.Partitions, r)
		}
		if len(alter.Offsets) > earlier {
			subscription.topics = append(subscription.topics, t.TopicName)
		}
		a.Responses = append(a.Responses, result)
	}
	if code, why := s.checkLocks(c, q.GroupId, func(key share.Key) bool { return altered[key] }); code != wire.ErrNone {
		return &wire.AlterShareGroupOffsetsResponse{ErrorCode: code, ErrorMessage: core.NullString(why)}
	}
	if r := s.admitSubscription(c, image, subscription); r.Error != wire.ErrNone {
		return &wire.AlterShareGroupOffsetsResponse{ErrorCode: r.Error, ErrorMessage: core.NullString(r.Message)}
	}
	if r := s.writeKind(c, q.GroupId, alter); r.Error != wire.ErrNone {
		return &wire.AlterShareGroupOffsetsResponse{ErrorCode: r.Error, ErrorMessage: core.NullString(r.ErrorMessage)}
	}
	if len(alter.Offsets) > 0 {
		c.AuditChange(core.OnGroup(access.Read, q.GroupId), "share group offsets reset: "+auditList(audited, len(alter.Offsets)))
		s.deliverPending(c, q.GroupId, c.Now().Add(sharegroup.OrderTimeout))
	}
	return a
}

// maxAudited limits the items in one audit line.
const maxAudited = 50

// auditList joins the first of total items.
func auditList(items []string, total int) string {
	text := strings.Join(items[:min(len(items), maxAudited)], ", ")
	if total > maxAudited {
		text += fmt.Sprintf(" and %d more", total-maxAudited)
	}
	return text
}
