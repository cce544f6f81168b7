package source

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/internal/groups"
)

// Membership describes the members of a group.
type Membership struct {
	// Entry has the group's kind, and the topics that its members read.
	groups.Entry
	Members []adminapi.MirrorMember
	// Subscribed are the topics of Entry without those in which the group only has offsets.
	Subscribed []string
	// Assigned are the partitions that the consumers have, by topic.
	Assigned []wire.ConsumerProtocolAssignmentTopicPartition
}

// assignedIn decodes a classic consumer's assignment. It is empty during a rebalance.
func assignedIn(encoded []byte) []wire.ConsumerProtocolAssignmentTopicPartition {
	var assignment wire.ConsumerProtocolAssignment
	r := wire.NewReader(encoded)
	r.Int16() // every version begins like version 0
	assignment.Decode(r, 0)
	if r.Err() != nil {
		return nil
	}
	return assignment.AssignedPartitions
}

func (m *Membership) add(id string, instance *string, clientID, clientHost string, topics []string) {
	m.Members = append(m.Members, adminapi.MirrorMember{
		MemberID: id, InstanceID: text(instance), ClientID: clientID, Host: strings.TrimPrefix(clientHost, "/"),
	})
	m.Topics = append(m.Topics, topics...)
}

// Members describes a group that Groups has returned. Its topics include those of its offsets. AnyTopic is set if it
// has none of those, and its subscriptions are unknown.
func (c *Client) Members(g Group) (m Membership, err error) {
	m.Group, m.Kind = g.ID, adminapi.GroupKind(g.ProtocolType, "")
	for _, o := range g.Offsets {
		m.Topics = append(m.Topics, o.Topic)
	}
	switch {
	case !g.Active:
		return m, nil
	case g.Share:
		err = c.shareMembers(g, &m)
	case m.Kind == adminapi.GroupStreams:
		err = c.streamsMembers(g, &m)
	default:
		err = c.classicMembers(g, &m)
		if err == nil && len(m.Members) == 0 && c.speaks(g.Coordinator, wire.KeyConsumerGroupDescribe, 0) {
			err = c.consumerMembers(g, &m)
		}
	}
	m.Subscribed = m.Topics[len(g.Offsets):]
	m.AnyTopic = len(g.Offsets) == 0 && (m.AnyTopic || len(m.Members) == 0)
	return m, err
}

func (c *Client) classicMembers(g Group, m *Membership) error {
	a, frame, err := c.send(g.Coordinator, &wire.DescribeGroupsRequest{Groups: []string{g.ID}}, math.MaxInt16)
	if err != nil {
		return err
	}
	defer frame.Release()
	for _, d := range a.(*wire.DescribeGroupsResponse).Groups {
		m.Kind = adminapi.GroupKind(g.ProtocolType, d.ProtocolData)
		for _, one := range d.Members {
			topics, known := groups.SubscribedTopics(d.ProtocolType, one.MemberMetadata)
			m.add(one.MemberId, one.GroupInstanceId, one.ClientId, one.ClientHost, topics)
			if known {
				m.Assigned = append(m.Assigned, assignedIn(one.MemberAssignment)...)
			}
			rebalancing := !known && d.ProtocolType == adminapi.GroupConsumer
			m.AnyTopic = m.AnyTopic || rebalancing
		}
	}
	return nil
}

func (c *Client) consumerMembers(g Group, m *Membership) error {
	q := &wire.ConsumerGroupDescribeRequest{GroupIds: []string{g.ID}}
	a, err := ask[*wire.ConsumerGroupDescribeResponse](c, g.Coordinator, q)
	if err != nil {
		return err
	}
	for _, d := range a.Groups {
		for _, one := range d.Members {
			m.add(one.MemberId, one.InstanceId, one.ClientId, one.ClientHost, one.SubscribedTopicNames)
			for _, t := range one.TargetAssignment.TopicPartitions { // those of a regular expression
				m.Topics = append(m.Topics, t.TopicName)
				assigned := wire.ConsumerProtocolAssignmentTopicPartition{Topic: t.TopicName, Partitions: t.Partitions}
				m.Assigned = append(m.Assigned, assigned)
			}
		}
	}
	return nil
}

func (c *Client) shareMembers(g Group, m *Membership) error {
	q := &wire.ShareGroupDescribeRequest{GroupIds: []string{g.ID}}
	a, err := ask[*wire.ShareGroupDescribeResponse](c, g.Coordinator, q)
	if err != nil {
		return err
	}
	for _, d := range a.Groups {
		for _, one := range d.Members {
			m.add(one.MemberId, nil, one.ClientId, one.ClientHost, one.SubscribedTopicNames)
		}
	}
	return nil
}

func (c *Client) streamsMembers(g Group, m *Membership) error {
	q := &wire.StreamsGroupDescribeRequest{GroupIds: []string{g.ID}}
	a, err := ask[*wire.StreamsGroupDescribeResponse](c, g.Coordinator, q)
	if err != nil {
		return err
	}
	for _, d := range a.Groups {
		for _, one := range d.Members {
			m.add(one.MemberId, one.InstanceId, one.ClientId, one.ClientHost, nil)
		}
		if d.Topology == nil {
			continue
		}
		for _, part := range d.Topology.Subtopologies {
			m.Topics = append(m.Topics, part.SourceTopics...)
		}
	}
	return nil
}

// Coordinator returns the address of a group's coordinator.
func (c *Client) Coordinator(id string) (string, error) {
	a, err := ask[*wire.FindCoordinatorResponse](c, c.known[0], &wire.FindCoordinatorRequest{Key: id})
	if err != nil {
		return "", err
	}
	return addressOf(a.Host, a.Port), Check(a.ErrorCode, describeGroups)
}

// Lookup returns those of some groups that exist, from their common coordinator. Unlike Groups, it proves that the
// others do not: a listing also lacks a group that is hidden, being loaded, or coordinated elsewhere.
func (c *Client) Lookup(coordinator string, ids []string) ([]Group, error) {
	selects := func(id string) bool { return slices.Contains(ids, id) }
	listed, err := c.Groups(coordinator, selects, true)
	if err != nil || len(listed) == len(ids) {
		return listed, err
	}
	for _, id := range ids {
		if slices.ContainsFunc(listed, func(g Group) bool { return g.ID == id }) {
			continue
		}
		offsets, err := c.OffsetsOf(&Cluster{Brokers: []string{coordinator}}, id)
		if err != nil || len(offsets) > 0 {
			return nil, cmp.Or(err, errOmitted)
		}
	}
	again, err := c.Groups(coordinator, selects, true) // the broker may have become the coordinator in between
	if err == nil && !slices.Equal(SortedIDs(again), SortedIDs(listed)) {
		err = errOmitted
	}
	return again, err
}

// SortedIDs returns the ids of groups.
func SortedIDs(all []Group) (ids []string) {
	for _, g := range all {
		ids = append(ids, g.ID)
	}
	slices.Sort(ids)
	return ids
}
