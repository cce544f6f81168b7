package groups

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// consumerGroupDescribe describes consumer groups (KIP-848) and their members.
//
// Versions: 1 adds each member's protocol.
func (s *Service) consumerGroupDescribe(c *core.Request, q *wire.ConsumerGroupDescribeRequest) wire.Message {
	disabled := s.protocolDisabled("consumer")
	cluster := &groupCluster{s.broker.Store.Catalog()}
	requests := make([]group.Request, len(q.GroupIds))
	for i, id := range q.GroupIds {
		requests[i] = &group.ConsumerDescribeRequest{GroupID: id}
	}
	a := wire.NewConsumerGroupDescribeResponse()
	for _, described := range s.readGroups(c, q.GroupIds, requests, Deadline(c)) {
		d := described.(*group.ConsumerDescribeResponse)
		if disabled != "" { // tools then fall back to DescribeGroups
			d = &group.ConsumerDescribeResponse{GroupID: d.GroupID, Error: wire.ErrUnsupportedVersion, ErrorMessage: disabled}
		}
		g := wire.NewConsumerGroupDescribeResponseDescribedGroup()
		g.ErrorCode, g.ErrorMessage, g.GroupId = d.Error, core.NullString(d.ErrorMessage), d.GroupID
		g.GroupState, g.GroupEpoch, g.AssignmentEpoch, g.AssignorName = d.State, d.Epoch, d.AssignmentEpoch, d.Assignor
		g.AuthorizedOperations = core.NoOperations
		if q.IncludeAuthorizedOperations && d.Error == wire.ErrNone {
			g.AuthorizedOperations = c.AuthorizedOperations(core.GroupOperations, access.Group, d.GroupID)
		}
		if !seesTopics(c, cluster, d) {
			g = wire.NewConsumerGroupDescribeResponseDescribedGroup()
			g.GroupId, g.ErrorCode, g.ErrorMessage = d.GroupID, wire.ErrTopicAuthorizationFailed, core.NullString(hiddenTopicsMessage)
			a.Groups = append(a.Groups, g)
			continue
		}
		for j := range d.Members {
			g.Members = append(g.Members, describedConsumer(cluster, &d.Members[j]))
		}
		a.Groups = append(a.Groups, g)
	}
	return a
}

// seesTopics reports whether the client may describe every topic that the members subscribe to or are assigned.
func seesTopics(c *core.Request, cluster *groupCluster, d *group.ConsumerDescribeResponse) bool {
	if c.Unrestricted() {
		return true
	}
	hidden := func(name string) bool { return !c.Allowed(core.OnTopic(access.Describe, name)) }
	hiddenID := func(t group.TopicPartitions) bool {
		topic, ok := cluster.TopicByID(t.TopicID)
		return ok && hidden(topic.Name)
	}
	return !slices.ContainsFunc(d.Members, func(m group.DescribedConsumer) bool {
		return slices.ContainsFunc(m.TopicNames, hidden) || slices.ContainsFunc(m.Assignment, hiddenID) || slices.ContainsFunc(m.Target, hiddenID)
	})
}

func describedConsumer(cluster *groupCluster, d *group.DescribedConsumer) wire.ConsumerGroupDescribeResponseMember {
	m := wire.NewConsumerGroupDescribeResponseMember()
	m.MemberId, m.InstanceId, m.RackId, m.MemberEpoch = d.MemberID, d.InstanceID, d.RackID, d.MemberEpoch
	m.ClientId, m.ClientHost = d.ClientID, d.ClientHost
	m.SubscribedTopicNames, m.SubscribedTopicRegex = d.TopicNames, d.TopicPattern
	m.Assignment = describedAssignment(cluster, d.Assignment)
	m.TargetAssignment = describedAssignment(cluster, d.Target)
	m.MemberType = 1
	if d.Classic {
		m.MemberType = 0
	}
	return m
}

func describedAssignment(cluster *groupCluster, all []group.TopicPartitions) wire.ConsumerGroupDescribeResponseAssignment {
	var a wire.ConsumerGroupDescribeResponseAssignment
	for _, t := range all {
		if topic, ok := cluster.TopicByID(t.TopicID); ok {
			a.TopicPartitions = append(a.TopicPartitions, wire.ConsumerGroupDescribeResponseTopicPartitions{
				TopicId: t.TopicID, TopicName: topic.Name, Partitions: t.Partitions,
			})
		}
	}
	return a
}
