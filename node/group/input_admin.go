package group

// DescribeRequest describes groups (DescribeGroups, API key 15).
type DescribeRequest struct {
	GroupIDs []string
	// GroupIDNotFound is set from version 6, where an unknown group is an error instead of a group in state
	// Dead.
	GroupIDNotFound bool
}

// DescribeResponse has the groups in the order of the request.
type DescribeResponse struct {
	Groups []Description
}

// Description describes one group. ProtocolName and the members' metadata are set only while it is Stable.
type Description struct {
	Error        ErrorCode
	ErrorMessage string // empty: none
	GroupID      string
	State        string // Empty, PreparingRebalance, CompletingRebalance, Stable, Dead
	ProtocolType string
	ProtocolName string
	Members      []DescribedMember
}

// DescribedMember describes one member.
type DescribedMember struct {
	MemberID   string
	InstanceID string // empty: dynamic
	ClientID   string
	ClientHost string
	Metadata   []byte
	Assignment []byte
}

// ListRequest lists this coordinator's groups (ListGroups, API key 16). An empty filter matches everything,
// and names are case-insensitive.
type ListRequest struct {
	States []string
	Types  []string
}

// ListResponse has the groups sorted by id.
type ListResponse struct {
	Error  ErrorCode
	Groups []ListedGroup
}

// ListedGroup describes one group.
type ListedGroup struct {
	GroupID      string
	ProtocolType string // empty: a group that only commits offsets
	State        string
	Type         string // "classic", "consumer", "share", "streams"
}

// DeleteRequest removes groups with their offsets (DeleteGroups, API key 42).
type DeleteRequest struct {
	GroupIDs []string
}

// DeleteResponse has the groups in the order of the request.
type DeleteResponse struct {
	Groups []DeletedGroup
}

// DeletedGroup is the result for one group.
type DeletedGroup struct {
	GroupID string
	Error   ErrorCode
	// Kind is the type of a deleted share group or streams group.
	Kind string
}

func (*DescribeRequest) request()   {}
func (*DescribeResponse) response() {}
func (*ListRequest) request()       {}
func (*ListResponse) response()     {}
func (*DeleteRequest) request()     {}
func (*DeleteResponse) response()   {}
