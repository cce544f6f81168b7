package groups

import (
	"millrace/internal/adminapi"
	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// Most classic consumers pass a join's retriable error to the application after a few attempts. While its group is
// held, a consumer therefore gets a placeholder: a join that succeeds, an empty assignment, and a heartbeat that asks
// it to join again. The coordinator sees none of these, so they need no state.

// placeholderID is its member id. Those of the coordinator end with a UUID.
const placeholderID = "held-by-mirror"

// needsPlaceholder leaves out the Java client. It retries without a limit, and a custom assignor of its application
// may be unable to decode an empty assignment.
func needsPlaceholder(c *core.Request, r *group.JoinRequest) bool {
	consumer := r.ProtocolType == adminapi.GroupConsumer && entryOfJoin(r).Kind == adminapi.GroupConsumer
	return consumer && c.Client.SoftwareName != "apache-kafka-java"
}

// heldResponse returns the response to a request that the Holder has refused.
func heldResponse(c *core.Request, r group.Request, code wire.ErrorCode) group.Response {
	q, joins := r.(*group.JoinRequest)
	if !joins || code != wire.ErrCoordinatorLoadInProgress || !needsPlaceholder(c, q) {
		return group.ErrorResponse(r, code)
	}
	return &group.JoinResponse{MemberID: placeholderID, ProtocolType: q.ProtocolType, ProtocolName: q.Protocols[0].Name}
}

// join sends a JoinGroup request to the coordinator, unless its group is held.
func (s *Service) join(c *core.Request, r *group.JoinRequest) *group.JoinResponse {
	if r.MemberID == placeholderID {
		r.MemberID = ""
	}
	return askGroup[*group.JoinResponse](s, c, r.GroupID, r)
}

// placeholderResponse returns the response to a placeholder's request, or nil for any other.
func placeholderResponse(r group.Request) group.Response {
	switch r := r.(type) {
	case *group.SyncRequest:
		if r.MemberID == placeholderID {
			nothing := make([]byte, 2+4+4) // version 0, no topics, no user data
			return &group.SyncResponse{ProtocolType: r.ProtocolType, ProtocolName: r.ProtocolName, Assignment: nothing}
		}
	case *group.LeaveRequest:
		if len(r.Members) == 1 && r.Members[0].MemberID == placeholderID {
			left := group.LeftMember{MemberID: placeholderID, InstanceID: r.Members[0].InstanceID}
			return &group.LeaveResponse{Members: []group.LeftMember{left}}
		}
	case *group.HeartbeatRequest:
		if r.MemberID == placeholderID {
			return group.ErrorResponse(r, wire.ErrRebalanceInProgress)
		}
	}
	return nil
}
