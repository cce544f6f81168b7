package groups

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group/sharegroup"
	"millrace/node/host"
	"millrace/node/internal/core"
)

// topicsCall and topicsResult are the peer call that lists the topics in which a share group has queues.
type (
	topicsCall   struct{ Group []byte }
	topicsResult struct {
		Topics []catalog.ID
		Error  wire.ErrorCode
	}
)

// QueueTopics returns the names of the topics in which a share group has queues.
func (s *Service) QueueTopics(c *core.Request, image *catalog.Image, groupID string) ([]string, catalog.Result) {
	defer c.EndWait(c.BeginWait())
	listed := s.awaitTopics(groupID, Deadline(c))
	if listed.Error != wire.ErrNone {
		return nil, catalog.Result{Error: wire.ErrRequestTimedOut,
			Message: "the permissions on the group's topics cannot be checked, since its coordinator is unavailable"}
	}
	return listed.names(image), catalog.Result{}
}

// RefusedTopic audits that the client lacks an operation on a group's topic, and names the topic as far as the client
// may see it.
func RefusedTopic(c *core.Request, to access.Operation, topic string) string {
	c.AuditDenial(core.OnTopic(to, topic))
	if !c.Allowed(core.OnTopic(access.Describe, topic)) {
		return "one of the group's topics"
	}
	return "topic " + topic
}

// awaitTopics asks a group's coordinator for its topics, until that responds or the deadline has passed.
func (s *Service) awaitTopics(groupID string, deadline host.Instant) topicsResult {
	clock := s.broker.Host.Clock
	for {
		r := s.findTopics(groupID, deadline)
		_, stopping := s.stopping.Try()
		if r.Error == wire.ErrNone || stopping || clock.Now().Add(subscriptionBackoff) >= deadline {
			return r
		}
		clock.Sleep(subscriptionBackoff)
	}
}

func (s *Service) findTopics(groupID string, deadline host.Instant) topicsResult {
	leader, code := s.coordinatorOf(groupID, deadline)
	switch {
	case code == wire.ErrGroupIdNotFound:
		return topicsResult{}
	case code != wire.ErrNone:
		return topicsResult{Error: code}
	case leader == s.broker.Config.NodeID:
		return s.localTopics(groupID, deadline)
	}
	r, ok := core.CallPeer[topicsResult](s.broker, leader, callTopics, topicsCall{[]byte(groupID)}, deadline)
	if !ok {
		return topicsResult{Error: wire.ErrCoordinatorNotAvailable}
	}
	return r
}

func (s *Service) serveTopics(received host.Instant, q *topicsCall) topicsResult {
	return s.localTopics(string(q.Group), received.Add(s.broker.ReadIndexTimeout()))
}

// localTopics confirms the leadership first, since a deposed coordinator could omit a topic.
func (s *Service) localTopics(groupID string, deadline host.Instant) (result topicsResult) {
	if !s.coordinates(groupID, deadline) {
		return topicsResult{Error: wire.ErrNotCoordinator}
	}
	r := s.askKind(groupID, &sharegroup.ListQueues{}, deadline)
	if r.Error != wire.ErrNone {
		return topicsResult{Error: r.Error}
	}
	for _, t := range r.Body.([]sharegroup.TopicQueues) {
		result.Topics = append(result.Topics, catalog.ID(t.Topic))
	}
	return result
}

// names returns the names of the topics that exist, or can be restored.
func (r topicsResult) names(image *catalog.Image) (names []string) {
	for _, id := range r.Topics {
		if t, stored := image.StoredTopic(id); stored {
			names = append(names, t.Name)
		}
	}
	return names
}
