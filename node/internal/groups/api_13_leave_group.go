package groups

import (
	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// leaveGroup removes members from a group.
//
// Versions: before 3 one member leaves, with a top-level error; from 3 on several do, each with its own error; 4 adds tagged
// fields; 5 a reason.
func (s *Service) leaveGroup(c *core.Request, q *wire.LeaveGroupRequest) wire.Message {
	r := &group.LeaveRequest{GroupID: q.GroupId}
	if c.Version < 3 {
		r.Members = []group.LeavingMember{{MemberID: q.MemberId}}
	}
	for _, m := range q.Members {
		r.Members = append(r.Members, group.LeavingMember{MemberID: m.MemberId, InstanceID: core.StringValue(m.GroupInstanceId),
			Reason: core.StringValue(m.Reason)})
	}
	left := askGroup[*group.LeaveResponse](s, c, q.GroupId, r)
	a := wire.NewLeaveGroupResponse()
	a.ErrorCode = left.Error
	if c.Version < 3 {
		if left.Error == wire.ErrNone {
			a.ErrorCode = left.Members[0].Error
		}
		return a
	}
	for _, m := range left.Members {
		a.Members = append(a.Members, wire.LeaveGroupResponseMemberResponse{
			MemberId: m.MemberID, GroupInstanceId: core.NullString(m.InstanceID), ErrorCode: m.Error,
		})
	}
	return a
}
