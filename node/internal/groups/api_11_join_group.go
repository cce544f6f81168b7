package groups

import (
	"bytes"
	"strings"
	"time"

	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// joinGroup adds the client to the next generation of a group, and responds when the other members have joined.
//
// Versions: 1 adds the rebalance timeout; 4 assigns new members an id with MEMBER_ID_REQUIRED; 5 adds static members; 6 tagged
// fields; 7 the protocol type; 8 a reason; 9 lets a static leader skip the assignment.
func (s *Service) joinGroup(c *core.Request, q *wire.JoinGroupRequest) wire.Message {
	r := &group.JoinRequest{
		GroupID:           q.GroupId,
		MemberID:          q.MemberId,
		InstanceID:        core.StringValue(q.GroupInstanceId),
		ClientID:          c.ClientID,
		ClientHost:        clientHost(c.Connection.RemoteAddr),
		ProtocolType:      q.ProtocolType,
		SessionTimeout:    time.Duration(q.SessionTimeoutMs) * time.Millisecond,
		RebalanceTimeout:  time.Duration(q.RebalanceTimeoutMs) * time.Millisecond,
		RequireMemberID:   c.Version >= 4,
		CanSkipAssignment: c.Version >= 9,
		Sole:              q.ProtocolType == adminapi.ReplayProtocol,
		Reason:            core.StringValue(q.Reason),
	}
	for _, p := range q.Protocols {
		r.Protocols = append(r.Protocols, group.Protocol{Name: p.Name, Metadata: bytes.Clone(p.Metadata)})
	}
	c.ReleaseFrame() // the wait may be long
	s.ensureTopicForJoin(c, q.GroupId)
	joined := s.join(c, r)
	a := wire.NewJoinGroupResponse()
	a.ErrorCode, a.GenerationId, a.MemberId = joined.Error, joined.Generation, joined.MemberID
	a.Leader, a.SkipAssignment = joined.Leader, joined.SkipAssignment
	if joined.Error == wire.ErrGroupAuthorizationFailed {
		a.MemberId = "" // as in Kafka
	}
	a.ProtocolType, a.ProtocolName = core.NullString(joined.ProtocolType), core.NullString(joined.ProtocolName)
	if a.ProtocolName == nil && c.Version < 7 {
		a.ProtocolName = new(string)
	}
	for _, m := range joined.Members {
		a.Members = append(a.Members, wire.JoinGroupResponseMember{
			MemberId: m.MemberID, GroupInstanceId: core.NullString(m.InstanceID), Metadata: m.Metadata,
		})
	}
	return a
}

// clientHost is a client's address without the port, as Kafka's tools show it.
func clientHost(remote string) string {
	if i := strings.LastIndexByte(remote, ':'); i >= 0 {
		remote = remote[:i]
	}
	return "/" + strings.Trim(remote, "[]")
}
