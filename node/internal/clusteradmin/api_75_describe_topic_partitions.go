package clusteradmin

import (
	"slices"

	"millrace/internal/base/ordered"
	"millrace/internal/base/topicname"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/internal/core"
)

// describeTopicPartitions lists topics and their partitions in pages (KIP-966), sorted by name. A page is limited by the request
// and by max.request.partition.size.limit, and ends with a cursor. There are no eligible leader replicas outside the ISR, since
// Raft only elects a replica that has every committed record.
func (s *Service) describeTopicPartitions(c *core.Request, q *wire.DescribeTopicPartitionsRequest) wire.Message {
	b := s.broker
	image := c.LatestCatalog()
	d := describing{broker: b, req: c, image: image, present: b.Cluster.LiveBrokers(image), response: wire.NewDescribeTopicPartitionsResponse()}
	d.left = max(int(min(int64(q.ResponsePartitionLimit), b.Layers(image).Int("max.request.partition.size.limit"))), 1)
	var names []string
	for i := range q.Topics {
		names = append(names, q.Topics[i].Name)
	}
	slices.Sort(names)
	names = slices.Compact(names)
	from, index := "", int32(0)
	if q.Cursor != nil {
		from, index = q.Cursor.TopicName, q.Cursor.PartitionIndex
		if index < 0 || (len(names) > 0 && !slices.Contains(names, from)) {
			return refuseDescription(names)
		}
	}
	if len(names) == 0 {
		image.Topics.From(ordered.String(from), func(_ ordered.String, t *catalog.Topic) bool {
			return !c.Allowed(core.OnTopic(access.Describe, t.Name)) || d.add(t.Name, t, from, index)
		})
		return d.response
	}
	seen, denied := map[string]bool{}, []string(nil)
	for _, name := range names {
		if seen[name] = c.Authorized(core.OnTopic(access.Describe, name)); !seen[name] {
			denied = append(denied, name)
		}
	}
	for _, name := range names {
		t, _ := image.Topic(name)
		if name >= from && seen[name] && !d.add(name, t, from, index) {
			break
		}
	}
	for i := range denied { // last, as in Kafka
		t := wire.NewDescribeTopicPartitionsResponseTopic()
		t.Name, t.ErrorCode = &denied[i], wire.ErrTopicAuthorizationFailed
		d.response.Topics = append(d.response.Topics, t)
	}
	return d.response
}

func refuseDescription(names []string) wire.Message {
	a := wire.NewDescribeTopicPartitionsResponse()
	for i := range names {
		t := wire.NewDescribeTopicPartitionsResponseTopic()
		t.Name, t.ErrorCode = &names[i], wire.ErrInvalidRequest
		a.Topics = append(a.Topics, t)
	}
	return a
}

// describing is the state of one page.
type describing struct {
	broker   *core.Broker
	req      *core.Request
	image    *catalog.Image
	present  []int32
	response *wire.DescribeTopicPartitionsResponse
	left     int
}

// add describes a topic, from partition index on if it is the cursor's. It returns false when the page is full, with the
// cursor set.
func (d *describing) add(name string, t *catalog.Topic, from string, index int32) bool {
	first := 0
	if name == from {
		first = int(index)
	}
	if d.left == 0 {
		d.response.NextCursor = &wire.DescribeTopicPartitionsResponseCursor{TopicName: name, PartitionIndex: int32(first)}
		return false
	}
	a := wire.NewDescribeTopicPartitionsResponseTopic()
	a.Name, a.TopicAuthorizedOperations = &name, d.req.AuthorizedOperations(core.TopicOperations, access.Topic, name)
	switch {
	case t != nil:
		a.TopicId, a.IsInternal = wire.UUID(t.ID), catalog.IsInternal(t.Name)
	case !topicname.Valid(name):
		a.ErrorCode = wire.ErrInvalidTopicException
	default:
		a.ErrorCode = wire.ErrUnknownTopicOrPartition
	}
	next := first
	for ; t != nil && next < len(t.Partitions) && d.left > 0; next++ {
		l := d.broker.Cluster.Leadership(d.present, t, next)
		p := wire.NewDescribeTopicPartitionsResponsePartition()
		p.PartitionIndex, p.ErrorCode, p.LeaderId, p.LeaderEpoch = int32(next), l.Error, l.Leader, l.Epoch
		p.ReplicaNodes, p.IsrNodes, p.OfflineReplicas = l.Replicas, l.InSync, l.Offline
		p.EligibleLeaderReplicas, p.LastKnownElr = []int32{}, []int32{}
		a.Partitions = append(a.Partitions, p)
		d.left--
	}
	d.response.Topics = append(d.response.Topics, a)
	if t != nil && next < len(t.Partitions) {
		d.response.NextCursor = &wire.DescribeTopicPartitionsResponseCursor{TopicName: name, PartitionIndex: int32(next)}
		return false
	}
	return true
}
