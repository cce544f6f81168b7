package groups

import (
	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// heartbeat keeps a member's session alive and tells it when to join again.
//
// Versions: 3 has the instance id of a static member; 4 has tagged fields.
func (s *Service) heartbeat(c *core.Request, q *wire.HeartbeatRequest) wire.Message {
	a := wire.NewHeartbeatResponse()
	a.ErrorCode = askGroup[*group.HeartbeatResponse](s, c, q.GroupId, &group.HeartbeatRequest{
		GroupID: q.GroupId, Generation: q.GenerationId, MemberID: q.MemberId, InstanceID: core.StringValue(q.GroupInstanceId),
	}).Error
	return a
}
