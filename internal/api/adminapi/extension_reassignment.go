package adminapi

// AskBalance is the payload that asks DescribeLogDirs for a BalanceStatus.
const AskBalance = 2

// MoveProgress is the state of a reassignment beyond Kafka's protocol, in a tagged field of ListPartitionReassignments.
type MoveProgress struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// From and To are the replicas before and after the reassignment, the preferred leader first.
	From []int32 `json:"from"`
	To   []int32 `json:"to"`
	// Begun is in Unix milliseconds.
	Begun  int64  `json:"begun"`
	Reason string `json:"reason"`
	// Decided is set once the partition has switched to its new replicas, some of which are still catching up.
	Decided bool `json:"decided"`
	// Down are the new replicas that this broker cannot reach.
	Down []int32 `json:"down,omitempty"`
	// Missed are the unreachable old replicas, if the partition has no quorum without them and therefore cannot move.
	Missed []int32 `json:"missed,omitempty"`
	// Behind are the new replicas that are reachable but out of sync, and without which the partition does not switch.
	Behind []int32 `json:"behind,omitempty"`
	// Full are the new replicas whose copy is paused, because their disk is nearly full. A broker reports only itself.
	Full []int32 `json:"full,omitempty"`
	// NoController is set if no controller has responded to this broker. No reassignment switches or ends without one.
	NoController bool `json:"noController,omitempty"`
	// Sealed is set while the partition refuses writes in order to switch. Only its leader reports that.
	Sealed bool `json:"sealed,omitempty"`
	// Throttle is the rate in bytes per second to which configs limit the copying, or 0.
	Throttle int64 `json:"throttle,omitempty"`
	// ProducerLimit is the rate in bytes per second to which the producers are slowed so that the copy gains, or 0.
	ProducerLimit int64 `json:"producerLimit,omitempty"`
	// Old and New are the responding broker's copies in the old and the new shard.
	Old *ReplicaCopy `json:"old,omitempty"`
	New *ReplicaCopy `json:"new,omitempty"`
}

// The values of BalanceTag.
const (
	// BalanceNow plans at once, and includes partitions that were reassigned within the last hour.
	BalanceNow = 1
	// BalanceDryRun only returns that plan.
	BalanceDryRun = 2
)

// ReplicaCopy describes a broker's replica of a partition in one shard. During a reassignment there may be two.
type ReplicaCopy struct {
	Bytes int64 `json:"bytes"`
	// Whole reports that no offset between log start and log end is missing.
	Whole bool `json:"whole"`
}

// BalanceStatus is the state of the balancer, in a tagged field of DescribeLogDirs.
type BalanceStatus struct {
	// Off is why balancing is disabled (the feature level, a single broker, balance.enable), or "".
	Off string `json:"off,omitempty"`
	// Leader is the broker that runs the balancer. If it did not respond, Leader is -1 and only Reasons is set.
	Leader  int32        `json:"leader"`
	Brokers []BrokerLoad `json:"brokers"`
	// Moving counts the reassignments in progress, Later those that wait for them. Stuck describes those that are needed but
	// impossible.
	Moving int      `json:"moving"`
	Later  int      `json:"later"`
	Stuck  []string `json:"stuck"`
	// Next is the current plan. Reasons are those of past reassignments, newest first.
	Next    []Relocation `json:"next"`
	Reasons []MoveReason `json:"reasons"`
	// Refusal is why the queried broker cannot be drained.
	Refusal string `json:"refusal,omitempty"`
	// Missing is set if this broker should lead the queried partition but does not have it, because recovered metadata lacks its
	// reassignment or deletion. Left is the end offset of the records that this broker has from such a reassignment.
	Missing bool   `json:"missing,omitempty"`
	Left    *int64 `json:"left,omitempty"`
}

// BrokerLoad is the load of a broker. Answers is false if it did not respond.
type BrokerLoad struct {
	Node     int32  `json:"broker"`
	Rack     string `json:"rack,omitempty"`
	Machine  string `json:"machine,omitempty"`
	Answers  bool   `json:"answers"`
	Draining bool   `json:"draining"`
	Total    int64  `json:"diskBytes"`
	Free     int64  `json:"freeBytes"`
	Bytes    int64  `json:"bytes"`
	Traffic  int64  `json:"bytesPerSecond"`
	// Partitions counts its current and incoming replicas, Leads the partitions for which it is the preferred leader.
	Partitions int `json:"partitions"`
	Leads      int `json:"leads"`
}

// Relocation is a change of a partition's replicas or preferred leader.
type Relocation struct {
	Topic     string  `json:"topic"`
	Partition int32   `json:"partition"`
	Was       []int32 `json:"was"`
	Replicas  []int32 `json:"replicas"`
	Reason    string  `json:"reason,omitempty"`
}

// MoveReason is the reason for a set of reassignments. Begun is in Unix milliseconds.
type MoveReason struct {
	Begun      int64  `json:"begun"`
	Reason     string `json:"reason"`
	Partitions int    `json:"partitions"`
	// Moved is the reassignment of the queried partition.
	Moved *Relocation `json:"moved,omitempty"`
	// Moving is set while it is in progress.
	Moving bool `json:"moving,omitempty"`
}

// BalanceConfig is the broker config that enables automatic reassignments.
const BalanceConfig = "balance.enable"
