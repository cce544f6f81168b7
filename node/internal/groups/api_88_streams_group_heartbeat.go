package groups

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/catalog"
	"millrace/node/group/streamsgroup"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/topology"
)

// streamsGroupHeartbeat lets a member of a streams group (KIP-1071) join, report and receive its tasks, and leave. It also creates
// the internal topics that the group's topology lacks.
//
// Versions: 1 adds the request for a topology description, and the status of missing client tags.
func (s *Service) streamsGroupHeartbeat(c *core.Request, q *wire.StreamsGroupHeartbeatRequest) wire.Message {
	refuse := func(code wire.ErrorCode, message string) wire.Message {
		a := wire.NewStreamsGroupHeartbeatResponse()
		a.ErrorCode, a.ErrorMessage, a.Status = code, core.NullString(message), []wire.StreamsGroupHeartbeatResponseStatus{}
		return a
	}
	if why := s.protocolDisabled(streamsgroup.Name); why != "" {
		return refuse(wire.ErrUnsupportedVersion, why)
	}
	if code := c.Authorize(core.OnGroup(access.Read, q.GroupId)); code != wire.ErrNone {
		return refuse(code, "")
	}
	beat := &streamsgroup.Heartbeat{StreamsGroupHeartbeatRequest: q, ClientID: c.ClientID, ClientHost: clientHost(c.Connection.RemoteAddr),
		Version: c.Version}
	if q.Topology != nil {
		var err *topology.Error
		if beat.Validated, err = topology.FromRequest(q.Topology); err != nil {
			return refuse(err.Code, err.Message)
		}
		topics := topology.Topics(beat.Validated)
		if code := authorizeSubscription(c, q.GroupId, topics); code != wire.ErrNone {
			return refuse(code, "")
		}
		entry := Entry{Group: q.GroupId, Kind: adminapi.GroupStreams, Topics: topics}
		if code, why := s.admitHeartbeat(c, q.MemberEpoch, entry); code != wire.ErrNone {
			return refuse(code, why)
		}
		s.ensureTopicForJoin(c, q.GroupId)
		catalogWith(c, topics) // so that a new source topic is not reported as missing
	}
	r := s.writeKind(c, q.GroupId, beat)
	if r.Error != wire.ErrNone {
		return refuse(r.Error, r.ErrorMessage)
	}
	reply := r.Body.(*streamsgroup.HeartbeatReply)
	for i := range reply.Response.Status {
		if status := &reply.Response.Status[i]; status.StatusCode == topology.MissingInternalTopics {
			status.StatusDetail += s.createInternalTopics(c, reply.Create)
		}
	}
	return reply.Response
}

// TopicCreator creates a topic as CreateTopics would for the client: with its ACLs, its quota and an audit line.
type TopicCreator func(c *core.Request, t *wire.CreateTopicsRequestCreatableTopic, deadline host.Instant) catalog.Result

// SetTopicCreator sets how the internal topics of streams groups are created. It must precede the start.
func (s *Service) SetTopicCreator(create TopicCreator) { s.createTopic = create }

const (
	// creationTime limits how long one heartbeat begins to create topics. Later heartbeats create the rest.
	creationTime = 2 * time.Second
	// maxNamedFailures limits the topics that a status detail names, and ends the attempt.
	maxNamedFailures = 3
)

// createInternalTopics creates topics for a member. It returns what to add to the status detail if that fails, in Kafka's words.
func (s *Service) createInternalTopics(c *core.Request, topics []wire.CreateTopicsRequestCreatableTopic) string {
	var denied, failed []string
	for _, t := range topics {
		if len(denied) < maxNamedFailures && !c.Authorized(core.ToCreateTopic(t.Name)...) {
			denied = append(denied, t.Name)
		}
	}
	if len(denied) > 0 {
		return "; Unauthorized to CREATE on topics " + strings.Join(denied, ", ") + "."
	}
	end := c.Now().Add(creationTime)
	for i := 0; i < len(topics) && len(failed) < maxNamedFailures && c.Now() < end && !c.Closing(); i++ {
		result := s.createTopic(c, &topics[i], c.ChangeDeadline(0))
		if !slices.Contains([]wire.ErrorCode{wire.ErrNone, wire.ErrTopicAlreadyExists}, result.Error) {
			failed = append(failed, fmt.Sprintf("%s (%s)", topics[i].Name, core.Truncate(describeFailure(result))))
		}
	}
	if len(failed) > 0 {
		return "; Creation failed: " + strings.Join(failed, ", ") + "."
	}
	return ""
}

func describeFailure(result catalog.Result) string {
	if result.Message == "" {
		return result.Error.Error()
	}
	return result.Message
}
