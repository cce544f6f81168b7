package adminapi

// GroupInfo is the state of a group beyond Kafka's protocol, in a tagged field of DescribeGroups. Times are Unix milliseconds.
// Fields may be added; none changes its meaning.
type GroupInfo struct {
	Type  string `json:"type"` // classic, consumer, share or streams
	State string `json:"state"`
	// StateSince is when the group came into its state, 0 when that is not known.
	StateSince int64 `json:"stateSince,omitempty"`
	// CoordinatedSince is when this broker became the coordinator. Earlier rebalances are unknown.
	CoordinatedSince int64 `json:"coordinatedSince"`
	// Epoch is the group epoch; of a classic group the generation.
	Epoch       int32           `json:"epoch"`
	Rebalances  []RebalanceInfo `json:"rebalances,omitempty"` // newest first
	Waiting     []PendingMember `json:"waiting,omitempty"`
	MoreWaiting int             `json:"moreWaiting,omitempty"` // members that were omitted from Waiting
	Lag         []LagInfo       `json:"lag,omitempty"`         // by topic and partition
	// Removed counts the offsets that were deleted before the group committed them, since CoordinatedSince.
	Removed int64 `json:"removed,omitempty"`
}

// RebalanceInfo is a rebalance and its cause.
type RebalanceInfo struct {
	At     int64  `json:"at"`
	Epoch  int32  `json:"epoch"` // the resulting epoch
	Reason string `json:"reason"`
}

// PendingMember is a member that the group is waiting for, and its pending action.
type PendingMember struct {
	Member string `json:"member"`
	Client string `json:"client,omitempty"`
	Host   string `json:"host,omitempty"`
	What   string `json:"what"`
}

// LagInfo is the consumer lag of a group in one partition.
type LagInfo struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	Committed int64  `json:"committed"`
	// Start, End and Lag are -1 if the partition's leader did not respond in time.
	Start int64 `json:"start"`
	End   int64 `json:"end"`
	Lag   int64 `json:"lag"`
	// Seconds is the age of the first record that is not committed, 0 when all are, -1 when it is not known.
	Seconds float64 `json:"seconds"`
}
