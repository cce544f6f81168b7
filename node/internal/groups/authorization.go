package groups

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/group/sharegroup"
	"millrace/node/group/streamsgroup"
	"millrace/node/internal/core"
)

// requiredOperation returns the operation on the group that a coordinator request requires. Request types that are not listed are
// denied.
func requiredOperation(r group.Request) (access.Operation, bool) {
	switch r := r.(type) {
	case *group.JoinRequest, *group.SyncRequest, *group.HeartbeatRequest, *group.LeaveRequest, *group.OffsetCommitRequest,
		*group.ConsumerHeartbeatRequest:
		return access.Read, true
	case *group.DescribeRequest, *group.ConsumerDescribeRequest, *group.OffsetFetchRequest, *group.StoryRequest:
		return access.Describe, true
	case *group.DeleteRequest, *group.OffsetDeleteRequest:
		return access.Delete, true
	case *group.KindRequest:
		switch r.Body.(type) {
		case *sharegroup.Heartbeat, *sharegroup.AlterOffsets, *sharegroup.Subscribe,
			*streamsgroup.Heartbeat, *streamsgroup.UpdateDescription:
			return access.Read, true
		case *sharegroup.Describe, *sharegroup.ListQueues, *streamsgroup.Describe:
			return access.Describe, true
		case *sharegroup.DeleteOffsets:
			return access.Delete, true
		}
	}
	return 0, false
}

// authorizeGroup authorizes a request to a group's coordinator.
func authorizeGroup(c *core.Request, id string, r group.Request) wire.ErrorCode {
	if c.Unrestricted() {
		return wire.ErrNone
	}
	to, known := requiredOperation(r)
	if !known {
		return wire.ErrGroupAuthorizationFailed
	}
	return c.Authorize(core.OnGroup(to, id))
}
