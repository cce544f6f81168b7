package groups

import (
	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// requiredOperation is what a client must be allowed to do to a group to have a coordinator answer a request. A kind of request that
// is not listed is nobody's.
func requiredOperation(r group.Request) (access.Operation, bool) {
	switch r.(type) {
	case *group.JoinRequest, *group.SyncRequest, *group.HeartbeatRequest, *group.LeaveRequest, *group.OffsetCommitRequest,
		*group.ConsumerHeartbeatRequest:
		return access.Read, true
	case *group.DescribeRequest, *group.ConsumerDescribeRequest, *group.OffsetFetchRequest, *group.StoryRequest:
		return access.Describe, true
	case *group.DeleteRequest, *group.OffsetDeleteRequest:
		return access.Delete, true
	}
	return 0, false
}

// authorizeGroup is the error of a request to a group's coordinator, NONE when the client may send it.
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
