package groups

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// offsetFetch returns committed offsets, with -1 for missing offsets and unknown groups. The coordinator confirms its leadership
// first.
//
// Versions: 2 can request all offsets of a group and has a top-level error; 5 adds leader epochs; 6 tagged fields; 7
// require_stable; 8 multiple groups; 9 the member; 10 topic ids, with which a request for all offsets omits deleted topics.
func (s *Service) offsetFetch(c *core.Request, q *wire.OffsetFetchRequest) wire.Message {
	image := s.broker.Store.Catalog()
	a := s.fetchOffsets(c, image, q)
	hidden := s.broker.Store.DeletedTopics() // the coordinator may have seen a deletion that image lacks
	if !hasOffsets(a) && image.Deleted.Len()+hidden.Len() == 0 {
		return a
	}
	// A topic may have been restored, or deleted and created again, through another broker a moment ago.
	if newest := c.LatestCatalog(); len(deletedTopics(image, newest)) > 0 || hidden != newest.Deleted {
		return s.fetchOffsets(c, newest, q)
	}
	return a
}

// hasOffsets reports whether a response holds a committed offset.
func hasOffsets(a *wire.OffsetFetchResponse) bool {
	for _, t := range a.Topics {
		if slices.ContainsFunc(t.Partitions, func(p wire.OffsetFetchResponsePartition) bool { return p.CommittedOffset >= 0 }) {
			return true
		}
	}
	for _, g := range a.Groups {
		for _, t := range g.Topics {
			if slices.ContainsFunc(t.Partitions, func(p wire.OffsetFetchResponsePartitions) bool { return p.CommittedOffset >= 0 }) {
				return true
			}
		}
	}
	return false
}

func (s *Service) fetchOffsets(c *core.Request, image *catalog.Image, q *wire.OffsetFetchRequest) *wire.OffsetFetchResponse {
	a := wire.NewOffsetFetchResponse()
	if c.Version < 8 {
		r := &group.OffsetFetchRequest{GroupID: q.GroupId, All: q.Topics == nil, RequireStable: q.RequireStable, MemberEpoch: -1}
		for _, t := range q.Topics {
			r.Topics = append(r.Topics, group.FetchTopic{Topic: t.Name, Partitions: t.PartitionIndexes})
		}
		fetched := readGroup[*group.OffsetFetchResponse](s, c, q.GroupId, r, Deadline(c))
		fetched.Topics = visibleOffsets(c, fetched.Topics, r.All)
		fetchedOne(c, a, r, fetched)
		return a
	}
	asked := make([]groupFetch, len(q.Groups))
	ids, requests := make([]string, len(q.Groups)), make([]group.Request, len(q.Groups))
	for i := range q.Groups {
		asked[i] = beginGroupFetch(c, image, &q.Groups[i], q.RequireStable)
		ids[i], requests[i] = q.Groups[i].GroupId, asked[i].request
	}
	for i, fetched := range s.readGroups(c, ids, requests, Deadline(c)) {
		a.Groups = append(a.Groups, asked[i].finish(c, image, &q.Groups[i], fetched.(*group.OffsetFetchResponse)))
	}
	return a
}

// fetchedOne fills in the response for versions with a single group. Before version 2 an error is set on each partition.
func fetchedOne(c *core.Request, a *wire.OffsetFetchResponse, r *group.OffsetFetchRequest, fetched *group.OffsetFetchResponse) {
	a.ErrorCode = offsetFetchError(fetched.Error)
	topics := fetched.Topics
	if a.ErrorCode != wire.ErrNone && c.Version < 2 {
		topics = unfetched(r.Topics, a.ErrorCode)
	}
	for _, t := range topics {
		answer := wire.OffsetFetchResponseTopic{Name: t.Topic}
		for _, p := range t.Partitions {
			answer.Partitions = append(answer.Partitions, wire.OffsetFetchResponsePartition{
				PartitionIndex: p.Partition, CommittedOffset: p.Offset, CommittedLeaderEpoch: p.LeaderEpoch,
				Metadata: &p.Metadata, ErrorCode: p.Error,
			})
		}
		a.Topics = append(a.Topics, answer)
	}
}

// visibleOffsets omits topics that the client may not describe. Topics that it named get an error instead.
func visibleOffsets(c *core.Request, topics []group.FetchedTopic, all bool) []group.FetchedTopic {
	var visible []group.FetchedTopic
	for _, t := range topics {
		switch {
		case all && !c.Allowed(core.OnTopic(access.Describe, t.Topic)):
			continue
		case !all && !c.Authorized(core.OnTopic(access.Describe, t.Topic)):
			indexes := make([]int32, len(t.Partitions))
			for i := range indexes {
				indexes[i] = t.Partitions[i].Partition
			}
			t = unfetched([]group.FetchTopic{{Topic: t.Topic, Partitions: indexes}}, wire.ErrTopicAuthorizationFailed)[0]
		}
		visible = append(visible, t)
	}
	return visible
}

// offsetFetchError maps the error of a failed offset fetch. After COORDINATOR_NOT_AVAILABLE, librdkafka does not retry until its
// next assignment, and the consumer stalls. Every client retries COORDINATOR_LOAD_IN_PROGRESS, which Kafka returns while a
// coordinator replays its log.
func offsetFetchError(code wire.ErrorCode) wire.ErrorCode {
	if code == wire.ErrCoordinatorNotAvailable {
		return wire.ErrCoordinatorLoadInProgress
	}
	return code
}

// unfetched gives every partition the same error.
func unfetched(topics []group.FetchTopic, code wire.ErrorCode) []group.FetchedTopic {
	var out []group.FetchedTopic
	for _, t := range topics {
		ft := group.FetchedTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			ft.Partitions = append(ft.Partitions, group.FetchedPartition{Partition: p, Offset: -1, LeaderEpoch: -1, Error: code})
		}
		out = append(out, ft)
	}
	return out
}

// groupFetch is the state of one group of an OffsetFetch request.
type groupFetch struct {
	request *group.OffsetFetchRequest
	// unknown holds the request indexes of unknown topic ids. The other topics are fetched in order.
	unknown map[int]bool
}

func beginGroupFetch(c *core.Request, image *catalog.Image, g *wire.OffsetFetchRequestGroup, requireStable bool) groupFetch {
	r := &group.OffsetFetchRequest{GroupID: g.GroupId, All: g.Topics == nil, RequireStable: requireStable,
		MemberID: g.MemberId, MemberEpoch: g.MemberEpoch}
	unknown := map[int]bool{}
	for i := range g.Topics {
		t := &g.Topics[i]
		name := t.Name
		if c.Version >= 10 {
			topic, ok := image.TopicByID(t.TopicId)
			if !ok {
				unknown[i] = true
				continue
			}
			name = topic.Name
		}
		r.Topics = append(r.Topics, group.FetchTopic{Topic: name, Partitions: t.PartitionIndexes})
	}
	return groupFetch{request: r, unknown: unknown}
}

func (f *groupFetch) finish(c *core.Request, image *catalog.Image, g *wire.OffsetFetchRequestGroup,
	fetched *group.OffsetFetchResponse,
) wire.OffsetFetchResponseGroup {
	a := wire.NewOffsetFetchResponseGroup()
	a.GroupId = g.GroupId
	if a.ErrorCode = offsetFetchError(fetched.Error); a.ErrorCode != wire.ErrNone {
		return a
	}
	topics := visibleOffsets(c, fetched.Topics, g.Topics == nil)
	for i := range g.Topics {
		t := &g.Topics[i]
		if f.unknown[i] {
			missing := unfetched([]group.FetchTopic{{Partitions: t.PartitionIndexes}}, wire.ErrUnknownTopicId)[0]
			a.Topics = append(a.Topics, fetchedTopic(t.Name, t.TopicId, missing))
			continue
		}
		a.Topics = append(a.Topics, fetchedTopic(t.Name, t.TopicId, topics[0]))
		topics = topics[1:]
	}
	if g.Topics != nil {
		return a
	}
	for _, t := range topics {
		topic, ok := image.Topic(t.Topic)
		if ok {
			a.Topics = append(a.Topics, fetchedTopic(t.Topic, wire.UUID(topic.ID), t))
		} else if c.Version < 10 {
			a.Topics = append(a.Topics, fetchedTopic(t.Topic, wire.UUID{}, t))
		}
	}
	return a
}

func fetchedTopic(name string, id wire.UUID, t group.FetchedTopic) wire.OffsetFetchResponseTopics {
	a := wire.OffsetFetchResponseTopics{Name: name, TopicId: id}
	for _, p := range t.Partitions {
		a.Partitions = append(a.Partitions, wire.OffsetFetchResponsePartitions{
			PartitionIndex: p.Partition, CommittedOffset: p.Offset, CommittedLeaderEpoch: p.LeaderEpoch,
			Metadata: &p.Metadata, ErrorCode: p.Error,
		})
	}
	return a
}
