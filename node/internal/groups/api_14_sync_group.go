package groups

import (
	"bytes"

	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// syncGroup takes the leader's assignment, and returns the member's part once the generation is stored.
//
// Versions: 3 adds the instance id of a static member; 4 tagged fields; 5 requires and returns the protocol type and name.
func (s *Service) syncGroup(c *core.Request, q *wire.SyncGroupRequest) wire.Message {
	a := wire.NewSyncGroupResponse()
	if c.Version >= 5 && (q.ProtocolType == nil || q.ProtocolName == nil) {
		a.ErrorCode = wire.ErrInconsistentGroupProtocol
		return a
	}
	r := &group.SyncRequest{
		GroupID:      q.GroupId,
		Generation:   q.GenerationId,
		MemberID:     q.MemberId,
		InstanceID:   core.StringValue(q.GroupInstanceId),
		ProtocolType: core.StringValue(q.ProtocolType),
		ProtocolName: core.StringValue(q.ProtocolName),
	}
	for _, m := range q.Assignments {
		r.Assignments = append(r.Assignments, group.Assignment{MemberID: m.MemberId, Assignment: bytes.Clone(m.Assignment)})
	}
	c.ReleaseFrame() // the wait may be long
	synced := askGroup[*group.SyncResponse](s, c, q.GroupId, r)
	a.ErrorCode, a.Assignment = synced.Error, synced.Assignment
	a.ProtocolType, a.ProtocolName = core.NullString(synced.ProtocolType), core.NullString(synced.ProtocolName)
	return a
}
