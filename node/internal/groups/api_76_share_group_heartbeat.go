package groups

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/group/sharegroup"
	"millrace/node/internal/core"
)

// shareGroupHeartbeat lets a member of a share group (KIP-932) join, receive its assignment, and leave.
func (s *Service) shareGroupHeartbeat(c *core.Request, q *wire.ShareGroupHeartbeatRequest) wire.Message {
	if code := authorizeSubscription(c, q.GroupId, q.SubscribedTopicNames); code != wire.ErrNone {
		return &wire.ShareGroupHeartbeatResponse{ErrorCode: code}
	}
	entry := Entry{Group: q.GroupId, Kind: adminapi.GroupShare, Topics: q.SubscribedTopicNames}
	if code, why := s.admitHeartbeat(c, q.MemberEpoch, entry); code != wire.ErrNone {
		return &wire.ShareGroupHeartbeatResponse{ErrorCode: code, ErrorMessage: &why}
	}
	if q.MemberEpoch == 0 {
		s.ensureTopicForJoin(c, q.GroupId)
	}
	catalogWith(c, q.SubscribedTopicNames) // so that the response assigns a new topic
	if q.MemberEpoch >= 0 {
		subscription := holdSubscription{group: q.GroupId, topics: q.SubscribedTopicNames}
		if r := s.admitSubscription(c, s.broker.Store.Catalog(), subscription); r.Error != wire.ErrNone {
			return &wire.ShareGroupHeartbeatResponse{ErrorCode: r.Error, ErrorMessage: core.NullString(r.Message)}
		}
	}
	r := s.writeKind(c, q.GroupId,
		&sharegroup.Heartbeat{ShareGroupHeartbeatRequest: q, ClientID: c.ClientID, ClientHost: clientHost(c.Connection.RemoteAddr)})
	if r.Error != wire.ErrNone {
		return &wire.ShareGroupHeartbeatResponse{ErrorCode: r.Error, ErrorMessage: core.NullString(r.ErrorMessage)}
	}
	return r.Body.(*wire.ShareGroupHeartbeatResponse)
}
