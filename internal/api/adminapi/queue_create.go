package adminapi

// The calls that create the queues of a share group in a topic. Both leave existing queues as they are.
const (
	// CallQueueSubscribe goes to the group's coordinator, and creates the group if necessary.
	CallQueueSubscribe Call[QueueSubscribeRequest, struct{}] = "queue.subscribe"
	// CallQueueOpen then goes to the leader of each partition.
	CallQueueOpen Call[QueueID, QueueOpened] = "queue.open"
)

// QueueSubscribeRequest subscribes a share group to a topic without a member.
type QueueSubscribeRequest struct {
	Group []byte `json:"group"`
	Topic string `json:"topic"`
	// Earliest starts new queues at the first record, whatever share.auto.offset.reset says.
	Earliest bool `json:"earliest,omitempty"`
}

// QueueOpened is a queue that its partition has stored.
type QueueOpened struct {
	Partition int32 `json:"partition"`
	// Existed is set if it was there before the call.
	Existed bool  `json:"existed"`
	Start   int64 `json:"start"`
	Lag     int64 `json:"lag"`
}

// CallQueueFind tells a worker whether its group is set up for a topic. Any broker serves it.
const CallQueueFind Call[QueueFindRequest, QueueFound] = "queue.find"

// QueueFindRequest names a share group and a topic.
type QueueFindRequest struct {
	Group []byte `json:"group"`
	Topic string `json:"topic"`
}

// QueueFound is the result of CallQueueFind.
type QueueFound struct {
	// Missing is set if the group neither subscribes to the topic nor has a share.auto.offset.reset of its own.
	Missing bool `json:"missing"`
}
