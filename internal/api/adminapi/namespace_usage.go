package adminapi

import "time"

// CallNamespaceUsage reports what namespaces and topics use, as far as the client may describe them, and the client's
// own quotas. Any broker serves it for the whole cluster.
const CallNamespaceUsage Call[NamespaceUsageRequest, NamespaceUsageReport] = "namespace.usage"

// InspectorReplicaID marks a Fetch that does not count as a read of its topics. It is Kafka's ID for debugging
// consumers, so every release serves such a request.
const InspectorReplicaID = -2

// NamespaceUsageRequest selects what to report.
type NamespaceUsageRequest struct {
	// Prefix is that of one namespace. Without it the report has all, and also the topics outside them.
	Prefix string `json:"prefix,omitempty"`
}

// NamespaceUsageReport is the response to CallNamespaceUsage. Its lists are sorted by name.
type NamespaceUsageReport struct {
	Namespaces []NamespaceUsage `json:"namespaces"`
	Topics     []NamespaceTopic `json:"topics"`
	// Holders are the queues and tables that keep records of those topics beyond their retention, with replicas.
	Holders Holders `json:"holders,omitempty"`
	// Quotas are those that apply to the client's user or address.
	Quotas []OwnQuota `json:"quotas"`
	// Unconfirmed is set if no controller has responded, so that the days may lack recent uses.
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// StoredSize is what the brokers' disks hold, with replicas.
type StoredSize struct {
	Bytes int64 `json:"bytes"`
	// BytesIncomplete is set if some partition's size is unknown, and therefore missing from Bytes.
	BytesIncomplete bool `json:"bytesIncomplete,omitempty"`
}

// NamespaceUsage is a namespace with its size. Its sums include topics that the client may not describe.
type NamespaceUsage struct {
	NamespaceStatus
	StoredSize
	// DeletedBytes is the part of Bytes in deleted topics that can still be restored.
	DeletedBytes int64 `json:"deletedBytes,omitempty"`
}

// NamespaceTopic is the size of a topic, and its last use.
type NamespaceTopic struct {
	Topic string `json:"topic"`
	// Namespace is a prefix. It and Owner are empty for a topic outside all namespaces.
	Namespace  string `json:"namespace,omitempty"`
	Owner      string `json:"owner,omitempty"`
	Partitions int    `json:"partitions"`
	StoredSize
	// LastWrite and LastRead are days in UTC, as YYYY-MM-DD, or UseNever or UseUnknown.
	LastWrite string `json:"lastWrite"`
	LastRead  string `json:"lastRead"`
	// CountedSince is when the cluster began to record the topic's use. It is zero if it does not.
	CountedSince time.Time `json:"countedSince,omitzero"`
	// UnusedMs is for how long the topic is known to have been neither written nor read.
	UnusedMs int64 `json:"unusedMs"`
}

// The values of a NamespaceTopic's day if no use was recorded.
const (
	// UseNever is for a topic that was counted from its creation on.
	UseNever = "never"
	// UseUnknown is for one that may have been used before the counting began.
	UseUnknown = "unknown"
)

// OwnQuota is a quota that applies to a client.
type OwnQuota struct {
	// Key is Kafka's name of the quota, such as producer_byte_rate.
	Key  string  `json:"key"`
	Rate float64 `json:"rate"`
	// ClientID is nil if the quota applies to every client ID that has no entry of its own.
	ClientID *string `json:"clientId,omitempty"`
}
