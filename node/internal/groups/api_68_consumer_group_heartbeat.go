package groups

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// consumerGroupHeartbeat lets a member of a consumer group (KIP-848) join, report its partitions, receive its assignment, and
// leave. The response is sent once the state that it reflects is durable.
//
// Versions: 1 adds regular expressions and client-generated member ids.
func (s *Service) consumerGroupHeartbeat(c *core.Request, q *wire.ConsumerGroupHeartbeatRequest) wire.Message {
	if why := s.protocolDisabled("consumer"); why != "" {
		return &wire.ConsumerGroupHeartbeatResponse{ErrorCode: wire.ErrUnsupportedVersion, ErrorMessage: &why}
	}
	if code := authorizeSubscription(c, q.GroupId, q.SubscribedTopicNames); code != wire.ErrNone {
		a := wire.NewConsumerGroupHeartbeatResponse()
		a.ErrorCode = code
		return a
	}
	entry := Entry{Group: q.GroupId, Kind: adminapi.GroupConsumer, Topics: q.SubscribedTopicNames}
	entry.AnyTopic = core.StringValue(q.SubscribedTopicRegex) != ""
	if code, why := s.admitHeartbeat(c, q.MemberEpoch, entry); code != wire.ErrNone {
		return &wire.ConsumerGroupHeartbeatResponse{ErrorCode: code, ErrorMessage: &why}
	}
	r := &group.ConsumerHeartbeatRequest{
		GroupID:            q.GroupId,
		MemberID:           q.MemberId,
		MemberEpoch:        q.MemberEpoch,
		InstanceID:         q.InstanceId,
		RackID:             q.RackId,
		RebalanceTimeoutMs: q.RebalanceTimeoutMs,
		TopicNames:         q.SubscribedTopicNames,
		TopicPattern:       q.SubscribedTopicRegex,
		Assignor:           q.ServerAssignor,
		ClientID:           c.ClientID,
		ClientHost:         clientHost(c.Connection.RemoteAddr),
		RequireMemberID:    c.Version >= 1,
	}
	if !c.Unrestricted() {
		r.Visible = func(name string) bool { return c.Allowed(core.OnTopic(access.Describe, name)) }
	}
	if q.TopicPartitions != nil {
		r.Owned = make([]group.TopicPartitions, len(q.TopicPartitions))
		for i, t := range q.TopicPartitions {
			r.Owned[i] = group.TopicPartitions{TopicID: t.TopicId, Partitions: t.Partitions}
		}
	}
	if q.MemberEpoch == 0 {
		s.ensureTopicForJoin(c, q.GroupId)
	}
	said := WriteGroup[*group.ConsumerHeartbeatResponse](s, c, q.GroupId, r)
	a := wire.NewConsumerGroupHeartbeatResponse()
	if a.ErrorCode = said.Error; a.ErrorCode != wire.ErrNone {
		a.ErrorMessage = core.NullString(said.ErrorMessage)
		return a
	}
	a.MemberId, a.MemberEpoch, a.HeartbeatIntervalMs = &said.MemberID, said.MemberEpoch, said.HeartbeatIntervalMs
	if said.Assigned {
		a.Assignment = &wire.ConsumerGroupHeartbeatResponseAssignment{}
		for _, t := range said.Assignment {
			a.Assignment.TopicPartitions = append(a.Assignment.TopicPartitions,
				wire.ConsumerGroupHeartbeatResponseTopicPartitions{TopicId: t.TopicID, Partitions: t.Partitions})
		}
	}
	return a
}

// authorizeSubscription requires READ on the group and DESCRIBE on every subscribed topic.
func authorizeSubscription(c *core.Request, groupID string, topics []string) wire.ErrorCode {
	if code := c.Authorize(core.OnGroup(access.Read, groupID)); code != wire.ErrNone {
		return code
	}
	for _, name := range topics {
		if code := c.Authorize(core.OnTopic(access.Describe, name)); code != wire.ErrNone {
			return code
		}
	}
	return wire.ErrNone
}
