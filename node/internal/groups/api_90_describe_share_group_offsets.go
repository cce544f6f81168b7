package groups

import (
	"cmp"
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group/sharegroup"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
)

// describeShareGroupOffsets returns the start offsets of share groups. The coordinator knows which queues a group has, and the
// partitions' leaders know their positions. As in Kafka, an unknown group, topic or partition has the start offset -1.
//
// Versions: 1 adds the lag.
func (s *Service) describeShareGroupOffsets(c *core.Request, q *wire.DescribeShareGroupOffsetsRequest) wire.Message {
	ids := make([]string, len(q.Groups))
	for i := range q.Groups {
		ids[i] = q.Groups[i].GroupId
	}
	image := c.LatestCatalog()
	listed := s.readKinds(c, ids, &sharegroup.ListQueues{})
	deadline := c.Now().Add(sharegroup.OrderTimeout)
	a := wire.NewDescribeShareGroupOffsetsResponse()
	for i, r := range listed {
		g := wire.DescribeShareGroupOffsetsResponseGroup{GroupId: ids[i], ErrorCode: r.Error}
		if r.Error == wire.ErrNone {
			queues := r.Body.([]sharegroup.TopicQueues)
			g.Topics = describedTopics(c, image, q.Groups[i].Topics, queues)
			s.addPositions(c, &g, queues, deadline)
		} else if r.Error == wire.ErrGroupAuthorizationFailed {
			g.ErrorMessage = core.AuthorizationMessage(r.Error)
		}
		a.Groups = append(a.Groups, g)
	}
	return a
}

// describedTopics lists the requested partitions without positions. If asked is nil, these are all that the client may describe.
func describedTopics(c *core.Request, image *catalog.Image, asked []wire.DescribeShareGroupOffsetsRequestTopic,
	queues []sharegroup.TopicQueues,
) []wire.DescribeShareGroupOffsetsResponseTopic {
	if asked == nil {
		for _, q := range queues {
			if t, ok := image.TopicByID(q.Topic); ok && c.Allowed(core.OnTopic(access.Describe, t.Name)) {
				asked = append(asked, wire.DescribeShareGroupOffsetsRequestTopic{TopicName: t.Name, Partitions: q.Partitions})
			}
		}
		slices.SortFunc(asked, func(a, b wire.DescribeShareGroupOffsetsRequestTopic) int {
			return cmp.Compare(a.TopicName, b.TopicName)
		})
	}
	var topics []wire.DescribeShareGroupOffsetsResponseTopic
	for _, t := range asked {
		described := wire.DescribeShareGroupOffsetsResponseTopic{TopicName: t.TopicName}
		p := wire.DescribeShareGroupOffsetsResponsePartition{StartOffset: -1, Lag: -1}
		if p.ErrorCode = c.Authorize(core.OnTopic(access.Describe, t.TopicName)); p.ErrorCode != wire.ErrNone {
			p.ErrorMessage = core.AuthorizationMessage(p.ErrorCode)
		} else if topic, ok := image.Topic(t.TopicName); ok {
			described.TopicId = wire.UUID(topic.ID)
		}
		for _, p.PartitionIndex = range t.Partitions {
			described.Partitions = append(described.Partitions, p)
		}
		topics = append(topics, described)
	}
	return topics
}

// addPositions fills in the partitions in which the group has queues. An order that a leader has not confirmed takes precedence.
func (s *Service) addPositions(c *core.Request, g *wire.DescribeShareGroupOffsetsResponseGroup, queues []sharegroup.TopicQueues,
	deadline host.Instant,
) {
	byTopic := map[wire.UUID]sharegroup.TopicQueues{}
	for _, q := range queues {
		byTopic[q.Topic] = q
	}
	var keys []share.Key
	targets := map[share.Key][]*wire.DescribeShareGroupOffsetsResponsePartition{}
	for _, t := range g.Topics {
		q := byTopic[t.TopicId]
		for i := range t.Partitions {
			p := &t.Partitions[i]
			key := share.Key{Group: g.GroupId, Topic: t.TopicId, Partition: p.PartitionIndex}
			if start, ordered := q.Ordered[p.PartitionIndex]; ordered {
				p.StartOffset = start
			} else if _, has := slices.BinarySearch(q.Partitions, p.PartitionIndex); has {
				if targets[key] = append(targets[key], p); len(targets[key]) == 1 {
					keys = append(keys, key)
				}
			}
		}
	}
	if len(keys) == 0 || s.leaders == nil {
		return
	}
	defer c.EndWait(c.BeginWait())
	for i, position := range s.leaders.Positions(keys, deadline) {
		for _, p := range targets[keys[i]] {
			if p.ErrorCode = position.Error; p.ErrorCode == wire.ErrNone && position.Start >= 0 {
				p.StartOffset, p.Lag, p.LeaderEpoch = position.Start, position.Lag, position.LeaderEpoch
			}
		}
	}
}
