package client

import (
	"fmt"
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// ShareLibrary names the client library whose rules a ShareConsumer follows.
type ShareLibrary string

// The libraries that have a share consumer.
const (
	// ShareJava renews locks in a ShareFetch, and keeps its session after an error that is not about the session.
	ShareJava ShareLibrary = "java"
	// ShareLibrdkafka speaks version 1: it has neither renewals nor record_limit. It names the topic once for each partition.
	ShareLibrdkafka ShareLibrary = "librdkafka"
	// ShareFranz renews locks in a ShareAcknowledge, and begins a new session after any error of a whole request.
	ShareFranz ShareLibrary = "franz-go"
)

// ShareOptions configure a ShareConsumer.
type ShareOptions struct {
	Group, Topic string
	// ID is the member id.
	ID      string
	Library ShareLibrary
	// MaxRecords, MinBytes, MaxBytes and MaxWait are those of a fetch. Exact selects the acquire mode record_limit.
	MaxRecords, MinBytes, MaxBytes int32
	MaxWait                        time.Duration
	Exact                          bool
	// Stubborn sends acknowledgements to the broker that delivered the records even if another is known to lead. The libraries
	// drop them, but cannot always know.
	Stubborn bool
	// InTurn makes each fetch ask one broker, as librdkafka does. The others get only their acknowledgements.
	InTurn bool
	// Opened is called before the first request of a session, Ended as soon as the consumer gives the session up, and
	// Exchanged with the outcome of each request. All are required.
	Opened, Ended func(*ShareSession)
	Exchanged     func(*ShareExchange)
}

// ShareConsumer is a member of a share group (KIP-932) that reads one topic. It has one share session and at most one request
// in flight at each broker.
type ShareConsumer struct {
	c *Client
	o ShareOptions

	coordinator string
	epoch       int32
	heartbeatAt host.Instant
	topic       wire.UUID
	assigned    []int32

	sessions []*ShareSession
	// stale is set if the leaders must be looked up again.
	stale bool
	// rounds counts the rounds of requests, for InTurn.
	rounds int
}

// NewShareConsumer returns a consumer that has not joined yet. Its client is its own.
func NewShareConsumer(c *Client, o ShareOptions) *ShareConsumer {
	if o.Library == ShareLibrdkafka {
		c.most, o.Exact = map[int16]int16{wire.KeyShareFetch: 1, wire.KeyShareAcknowledge: 1}, false
	}
	return &ShareConsumer{c: c, o: o, stale: true}
}

// Heartbeat joins the group or keeps the membership alive, if that is due.
func (s *ShareConsumer) Heartbeat() error {
	if s.c.h.Clock.Now() < s.heartbeatAt {
		return nil
	}
	r, err := s.heartbeat(s.epoch)
	if err != nil {
		s.heartbeatAt = s.c.h.Clock.Now().Add(100 * time.Millisecond)
		return err
	}
	s.epoch, s.heartbeatAt = r.MemberEpoch, s.c.h.Clock.Now().Add(time.Duration(r.HeartbeatIntervalMs)*time.Millisecond)
	if r.Assignment != nil {
		s.assigned = nil
		for _, t := range r.Assignment.TopicPartitions {
			s.topic, s.assigned = t.TopicId, append(s.assigned, t.Partitions...)
		}
		slices.Sort(s.assigned)
	}
	return nil
}

func (s *ShareConsumer) heartbeat(epoch int32) (r *wire.ShareGroupHeartbeatResponse, err error) {
	if s.coordinator == "" {
		if s.coordinator, err = s.c.Coordinator(s.o.Group); err != nil {
			s.c.Turn()
			return nil, err
		}
	}
	q := &wire.ShareGroupHeartbeatRequest{GroupId: s.o.Group, MemberId: s.o.ID, MemberEpoch: epoch}
	if epoch == 0 {
		q.SubscribedTopicNames = []string{s.o.Topic}
	}
	response, err := s.c.doVersioned(s.coordinator, q)
	if err != nil {
		s.coordinator = ""
		return nil, err
	}
	r = response.(*wire.ShareGroupHeartbeatResponse)
	switch code := r.ErrorCode; {
	case code == wire.ErrNone && epoch == 0 && r.Assignment == nil:
		s.c.violated(&Violation{What: "ShareGroupHeartbeat: the response to a join has no assignment"})
	case code == wire.ErrNone:
	case code == wire.ErrUnknownMemberId || code == wire.ErrFencedMemberEpoch:
		s.epoch, s.assigned = 0, nil
	case code.Retriable():
		s.coordinator = ""
	case epoch >= 0 && code != wire.ErrGroupAuthorizationFailed && code != wire.ErrTopicAuthorizationFailed:
		s.c.violated(&Violation{What: fmt.Sprintf("ShareGroupHeartbeat: %v is fatal to consumers", described(code, r.ErrorMessage))})
	}
	return r, r.ErrorCode.Err()
}

// doVersioned is Do for an API that appears with a feature level: it drops a connection that was negotiated before.
func (c *Client) doVersioned(addr string, m wire.Message) (wire.Message, error) {
	response, err := c.Do(addr, m)
	if x := c.conns[addr]; x != nil && IsCode(err, wire.ErrUnsupportedVersion) {
		x.close()
	}
	return response, err
}

// Leave sends the last acknowledgements, closes the sessions, leaves the group and closes the client.
func (s *ShareConsumer) Leave(acks []ShareAck) {
	s.exchange(acks, shareClose)
	if s.epoch > 0 {
		_, _ = s.heartbeat(-1) // otherwise the session timeout removes the member
	}
	s.Disconnect()
}

// Disconnect closes all connections, as a crash or a network failure does. The consumer can go on with new sessions.
func (s *ShareConsumer) Disconnect() {
	for len(s.sessions) > 0 {
		s.end(s.sessions[0])
	}
	s.c.Close()
}
