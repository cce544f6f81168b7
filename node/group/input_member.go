package group

import "time"

// Protocol is an assignor that a member supports, with the member's metadata for the leader.
type Protocol struct {
	Name     string
	Metadata []byte
}

// JoinRequest joins the next generation (JoinGroup, API key 11).
type JoinRequest struct {
	GroupID      string
	MemberID     string // empty: the coordinator assigns one
	InstanceID   string // group.instance.id of a static member; empty: dynamic
	ClientID     string
	ClientHost   string // as Kafka stores it, "/192.0.2.1"
	ProtocolType string
	Protocols    []Protocol // in order of preference
	// SessionTimeout is the maximum time between the member's heartbeats.
	SessionTimeout time.Duration
	// RebalanceTimeout is the time that the member may take to rejoin. A negative value (version 0 has none)
	// means the session timeout. So does zero, which clients send if they never set it (KafkaJS below its
	// consumer API); Kafka 4.3.1 removes such a member before it can request its assignment.
	RebalanceTimeout time.Duration
	// RequireMemberID is set from version 4, where a dynamic member without an ID is given one and must
	// rejoin with it.
	RequireMemberID bool
	// CanSkipAssignment is set from version 9, where a returning static leader can be told to skip the
	// assignment.
	CanSkipAssignment bool
	// Reason is the client's reason for joining, from version 8.
	Reason string
	// Sole skips the initial rebalance delay, for a member that no other will join.
	Sole bool
	// Principal is set by SetPrincipal.
	Principal string
}

// JoinResponse is sent once the next generation is formed. On an error Generation is -1.
type JoinResponse struct {
	Error          ErrorCode
	MemberID       string
	Generation     int32
	ProtocolType   string // empty: none
	ProtocolName   string // empty: none
	Leader         string
	SkipAssignment bool
	Members        []JoinedMember // for the leader only
}

// JoinedMember is a member as its leader sees it.
type JoinedMember struct {
	MemberID   string
	InstanceID string // empty: dynamic
	Metadata   []byte // for the chosen protocol
}

// SyncRequest requests a member's assignment. The leader's request carries all assignments (SyncGroup, API
// key 14).
type SyncRequest struct {
	GroupID      string
	Generation   int32
	MemberID     string
	InstanceID   string // empty: none
	ProtocolType string // empty: not sent (before version 5)
	ProtocolName string // empty: not sent (before version 5)
	Assignments  []Assignment
}

// Assignment is the leader's assignment for one member.
type Assignment struct {
	MemberID   string
	Assignment []byte
}

// SyncResponse carries the member's assignment.
type SyncResponse struct {
	Error        ErrorCode
	ProtocolType string // empty: none
	ProtocolName string // empty: none
	Assignment   []byte
}

// HeartbeatRequest keeps a member's session alive (Heartbeat, API key 12).
type HeartbeatRequest struct {
	GroupID    string
	Generation int32
	MemberID   string
	InstanceID string // empty: none
}

// HeartbeatResponse reports whether the generation is still current.
type HeartbeatResponse struct {
	Error ErrorCode
}

// LeaveRequest removes members from a group (LeaveGroup, API key 13; only one member before version 3).
type LeaveRequest struct {
	GroupID string
	Members []LeavingMember
}

// LeavingMember names a member by its id, or, with an empty id, a static one by its instance id.
type LeavingMember struct {
	MemberID   string
	InstanceID string // empty: none
	// Reason is the client's reason for leaving, from version 5.
	Reason string
}

// LeaveResponse has an error of the whole request, or one per member in the order of the request.
type LeaveResponse struct {
	Error   ErrorCode
	Members []LeftMember
}

// LeftMember is the result for one member.
type LeftMember struct {
	MemberID   string
	InstanceID string
	Error      ErrorCode
}

func (*JoinRequest) request()        {}
func (*JoinResponse) response()      {}
func (*SyncRequest) request()        {}
func (*SyncResponse) response()      {}
func (*HeartbeatRequest) request()   {}
func (*HeartbeatResponse) response() {}
func (*LeaveRequest) request()       {}
func (*LeaveResponse) response()     {}

// classicRequest is a request of the classic protocol about members of one group.
type classicRequest interface {
	Request
	group() string
}

func (r *JoinRequest) group() string      { return r.GroupID }
func (r *SyncRequest) group() string      { return r.GroupID }
func (r *HeartbeatRequest) group() string { return r.GroupID }
func (r *LeaveRequest) group() string     { return r.GroupID }
