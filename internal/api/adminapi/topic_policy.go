package adminapi

// The calls by which a producer learns what becomes of records that it copies into a topic. Unlike DescribeConfigs,
// they need only WRITE on the topic, and reveal only its cleanup policy and retention.
const (
	// CallTopicPolicy is served by any broker. A topic that does not exist has the policy that it would be created with.
	CallTopicPolicy Call[TopicPolicyRequest, TopicPolicy] = "topic.policy"
	// CallSegmentRoom is served by the partition's leader, and for a topic that does not exist by any broker.
	CallSegmentRoom Call[SegmentRoomRequest, SegmentRoom] = "topic.segment-room"
)

// TopicPolicyRequest names a topic.
type TopicPolicyRequest struct {
	Topic string `json:"topic"`
}

// TopicPolicy says which records a topic removes.
type TopicPolicy struct {
	Compacted bool `json:"compacted,omitempty"`
	// Upserts is set if its table has a row for each key.
	Upserts bool `json:"upserts,omitempty"`
	// RetentionMs is the age of a producer's timestamp at which a record expires, or -1 if there is none.
	RetentionMs int64 `json:"retentionMs"`
	// NewPartitions is 0 if the topic exists, and otherwise the number of partitions that it would be created with.
	NewPartitions int32 `json:"newPartitions,omitempty"`
}

// SegmentRoomRequest asks which records retention would delete together with the next one of a partition.
type SegmentRoomRequest struct {
	Topic     string `json:"topic"`
	Partition int32  `json:"partition"`
	// Timestamp is that of the next record, in milliseconds.
	Timestamp int64 `json:"timestamp"`
}

// SegmentRoom limits the batches that are certain to share a segment, if they are appended at once.
type SegmentRoom struct {
	Bytes        int64 `json:"bytes"`
	MaxTimestamp int64 `json:"maxTimestamp"`
}
