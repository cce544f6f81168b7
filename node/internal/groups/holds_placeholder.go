package groups

import (
	"millrace/internal/adminapi"
	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// franz-go's classic consumer cannot be closed while it retries a join, and after its session timeout it passes the
// error to the application. While its group is held, it therefore gets a placeholder: a join that succeeds, an empty
// assignment, and a heartbeat that asks it to join again. The coordinator sees none of these, so they need no state.

// placeholderID is its member id. Those of the coordinator end with a UUID.
const placeholderID = "held-by-mirror"

// needsPlaceholder recognizes that consumer, also within Millrace's own commands. It gives a reason for every join.
func needsPlaceholder(c *core.Request, r *group.JoinRequest) bool {
	franz := c.Client.SoftwareName == "kgo" || c.Client.SoftwareName == "millrace"
	newConsumer := r.MemberID == "" && r.ProtocolType == adminapi.GroupConsumer && len(r.Protocols) > 0
	return franz && newConsumer && r.Reason != ""
}

// join sends a JoinGroup request to the coordinator, unless its group is held.
func (s *Service) join(c *core.Request, r *group.JoinRequest) *group.JoinResponse {
	if r.MemberID == placeholderID {
		r.MemberID = ""
	}
	joined := askGroup[*group.JoinResponse](s, c, r.GroupID, r)
	if joined.Error != wire.ErrCoordinatorLoadInProgress || !needsPlaceholder(c, r) || !s.holder.HoldsGroups() {
		return joined
	}
	return &group.JoinResponse{MemberID: placeholderID, ProtocolType: r.ProtocolType, ProtocolName: r.Protocols[0].Name}
}

// placeholderResponse returns the response to a placeholder's request, or nil for any other.
func placeholderResponse(r group.Request) group.Response {
	switch r := r.(type) {
	case *group.SyncRequest:
		if r.MemberID == placeholderID {
			nothing := make([]byte, 2+4+4) // version 0, no topics, no user data
			return &group.SyncResponse{ProtocolType: r.ProtocolType, ProtocolName: r.ProtocolName, Assignment: nothing}
		}
	case *group.HeartbeatRequest:
		if r.MemberID == placeholderID {
			return group.ErrorResponse(r, wire.ErrRebalanceInProgress)
		}
	}
	return nil
}
