package groups

import (
	"cmp"
	"slices"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/group/sharegroup"
	"millrace/node/group/streamsgroup"
	"millrace/node/internal/core"
)

// AddReaders adds the groups of this broker's coordinators that read the topics. Who reads them is always current, because an
// operator may delete a topic on that evidence. The lag is that of CurrentLag.
func (s *Service) AddReaders(c *core.Request, q *adminapi.ReadersRequest, topics map[string]wire.UUID, r *adminapi.ReadersReport) {
	if t, exists := s.broker.Store.Catalog().Topic(core.OffsetsTopic); exists {
		r.Coordinators = len(t.Partitions)
	}
	lag := &LagReport{}
	if q.Lag {
		c.Blocked(func() { lag = s.CurrentLag() })
	}
	request, deadline := &group.ReadersRequest{Topics: topics}, c.Now().Add(groupInfoTimeout)
	// A coordinator that fails is missing from r.Answered, so the error code adds nothing.
	answers, _ := core.AskLocalCoordinators[group.Request, group.Response](c, s.coordinators.Current(), request, deadline)
	for i, f := range answers {
		if f == nil {
			continue
		}
		answer := awaitGroup[*group.ReadersResponse](c, f, request, deadline)
		if answer.Error != wire.ErrNone {
			continue
		}
		r.Answered = append(r.Answered, i)
		for _, g := range answer.Groups {
			if q.DeletedID != "" {
				g.Subscribed = nil // a subscription names the topic that has the name now
			}
			addGroup(c, g, lag, r)
		}
	}
}

// addGroup sets r.Filtered for any hidden group, whatever it reads: otherwise the flag would reveal who reads the topic.
func addGroup(c *core.Request, g group.Reader, lag *LagReport, r *adminapi.ReadersReport) {
	topics := slices.Concat(g.Subscribed, g.Stored)
	if len(topics) == 0 && r.Filtered {
		return
	}
	if !c.Allowed(core.OnGroup(access.Describe, g.Group)) {
		r.Filtered = true
		return
	}
	slices.Sort(topics)
	for _, topic := range slices.Compact(topics) {
		reader := adminapi.Reader{Kind: adminapi.ReaderConsumerGroup, Name: g.Group, Active: subscribes(&g, topic), LagIncomplete: true}
		switch g.Type {
		case sharegroup.Name:
			reader.Kind = adminapi.ReaderShareGroup
		case streamsgroup.Name:
			reader.Kind = adminapi.ReaderStreamsGroup
		}
		at, measured := slices.BinarySearchFunc(lag.Topics, topic, func(t TopicLag, topic string) int {
			return cmp.Or(cmp.Compare(t.Group, g.Group), cmp.Compare(t.Topic, topic))
		})
		if measured {
			t := &lag.Topics[at]
			reader.Lag, reader.LagSeconds, reader.LagIncomplete = t.Records, t.Seconds, t.Unknown > 0 || lag.omitted > 0
		}
		r.Readers[topic] = append(r.Readers[topic], reader)
	}
}
