package group

// ConsumerHeartbeatRequest carries a member's state and subscription (ConsumerGroupHeartbeat, API key 68). A
// nil pointer or slice is an omitted field, which means unchanged.
type ConsumerHeartbeatRequest struct {
	GroupID            string
	MemberID           string
	MemberEpoch        int32 // 0: joins; -1: leaves; -2: a static member leaves and will be back
	InstanceID         *string
	RackID             *string
	RebalanceTimeoutMs int32 // -1: unchanged
	TopicNames         []string
	TopicPattern       *string // a regular expression in RE2 syntax; empty removes it
	Assignor           *string
	Owned              []TopicPartitions // the partitions that the member owns
	ClientID           string
	ClientHost         string // as Kafka stores it, "/192.0.2.1"
	// RequireMemberID is set from version 1, where members generate their own IDs.
	RequireMemberID bool
	// Visible selects the topics that regular expressions may match if this request triggers their
	// evaluation; nil means all.
	Visible func(name string) bool
	// Principal is set by SetPrincipal.
	Principal string
}

// ConsumerHeartbeatResponse is the response to a heartbeat. On an error the other fields are empty.
type ConsumerHeartbeatResponse struct {
	Error               ErrorCode
	ErrorMessage        string // empty: none
	MemberID            string
	MemberEpoch         int32
	HeartbeatIntervalMs int32
	// Assigned reports that Assignment is set to the member's complete new assignment.
	Assigned   bool
	Assignment []TopicPartitions
}

// ConsumerDescribeRequest describes one group (ConsumerGroupDescribe, API key 69).
type ConsumerDescribeRequest struct {
	GroupID string
}

// ConsumerDescribeResponse describes a group.
type ConsumerDescribeResponse struct {
	Error           ErrorCode
	ErrorMessage    string // empty: none
	GroupID         string
	State           string // Empty, Assigning, Reconciling, Stable
	Epoch           int32
	AssignmentEpoch int32
	Assignor        string
	Members         []DescribedConsumer // sorted by id
}

// DescribedConsumer describes a member.
type DescribedConsumer struct {
	MemberID     string
	InstanceID   *string
	RackID       *string
	MemberEpoch  int32
	ClientID     string
	ClientHost   string
	TopicNames   []string
	TopicPattern *string
	Assignment   []TopicPartitions // owned or not yet revoked; existing topics only
	Target       []TopicPartitions // the target assignment; existing topics only
	Classic      bool              // the member uses the classic protocol
}

func (*ConsumerHeartbeatRequest) request()   {}
func (*ConsumerHeartbeatResponse) response() {}
func (*ConsumerDescribeRequest) request()    {}
func (*ConsumerDescribeResponse) response()  {}
