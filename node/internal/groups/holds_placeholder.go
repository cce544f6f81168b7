package groups

import (
	"millrace/internal/api/adminapi"
	"millrace/net/wire"
	"millrace/node/group"
	"millrace/node/internal/core"
)

// Most classic consumers pass a join's retriable error to the application after a few attempts. While its group is
// held, a consumer therefore gets a placeholder: a join that succeeds, an empty assignment, and a heartbeat that asks
// it to join again. The coordinator sees none of these, so they need no state.

// placeholderID is its member id. Those of the coordinator end with a UUID.
const placeholderID = "held-by-mirror"

// isBuiltIn reports whether a protocol is the built-in assignor of a client library. None of those needs user data in
// its assignment. A custom assignor may, as Faust's does, and only its application knows the format.
func isBuiltIn(software string, p group.Protocol) bool {
	switch p.Name {
	case "sticky", "cooperative-sticky", "rack-affinity":
		return true
	case "range", "roundrobin", "RoundRobinAssigner":
		// These subscribe without user data, so any shows a custom assignor that has inherited the name. Only sarama
		// lets an application add its own to a built-in assignor.
		subscription, err := decodeSubscription(p.Metadata)
		return err == nil && (len(subscription.UserData) == 0 || software == "sarama")
	}
	return false
}

// placeholderAssignor returns the first built-in assignor that a join offers, or "" if it gets no placeholder. A client
// passes its assignment only to the assignor that the response names. Java's needs none: it retries without a limit.
func placeholderAssignor(software string, r *group.JoinRequest) string {
	if r.ProtocolType != adminapi.GroupConsumer || software == "apache-kafka-java" {
		return ""
	}
	for _, p := range r.Protocols {
		if isBuiltIn(software, p) {
			return p.Name
		}
	}
	return ""
}

// heldResponse returns the response to a request that the Holder has refused. software is the client's name for itself.
func heldResponse(software string, r group.Request, code wire.ErrorCode) group.Response {
	if q, joins := r.(*group.JoinRequest); joins && code == wire.ErrCoordinatorLoadInProgress {
		if assignor := placeholderAssignor(software, q); assignor != "" {
			return &group.JoinResponse{MemberID: placeholderID, ProtocolType: q.ProtocolType, ProtocolName: assignor}
		}
	}
	return group.ErrorResponse(r, code)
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
			// It has version 0, no topics, and null user data. sarama would put empty user data into its next
			// subscription, which its sticky assignor then fails to decode.
			nothing := []byte{0, 0, 0, 0, 0, 0, 0xff, 0xff, 0xff, 0xff}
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
