package adminapi

// CallQueueDelays tells a producer whether a topic delays jobs. Unlike DescribeConfigs, it needs only DESCRIBE on the
// topic, which WRITE implies. Any broker serves it.
const CallQueueDelays Call[QueueDelaysRequest, QueueDelays] = "queue.delays"

// QueueDelaysRequest names a topic.
type QueueDelaysRequest struct {
	Topic string `json:"topic"`
}

// QueueDelays has the topic configs that delayed jobs depend on.
type QueueDelays struct {
	// AtTimestamp is set if share groups wait for a record's timestamp, and LogAppendTime if the topic replaces that.
	AtTimestamp   bool `json:"atTimestamp"`
	LogAppendTime bool `json:"logAppendTime"`
	// MaxAheadMs is how far ahead a timestamp may be.
	MaxAheadMs int64 `json:"maxAheadMs"`
}
