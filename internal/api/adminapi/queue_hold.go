package adminapi

// CallQueueHolds lists the retention holds on the partitions of a topic that a broker leads.
const CallQueueHolds Call[QueueHoldsRequest, QueueHolds] = "queue.holds"

// QueueHoldsRequest names a topic.
type QueueHoldsRequest struct {
	Topic string `json:"topic"`
}

// QueueHolds is the result of CallQueueHolds.
type QueueHolds struct {
	Holds []QueueHold `json:"holds"`
}

// QueueHold is the retention hold of a share group in one topic.
type QueueHold struct {
	// Group is empty if the principal may not see its name.
	Group string `json:"group"`
	Topic string `json:"topic"`
	// Bytes is the group's config, and Effective the part of it that applies in the topic.
	Bytes     int64 `json:"bytes"`
	Effective int64 `json:"effectiveBytes"`
	// Capped is set if the topic's maximum lowers the hold. Any other difference is for lack of permission.
	Capped bool `json:"capped,omitempty"`
}

// Limit says why the hold does not apply in full, or returns "".
func (h QueueHold) Limit() string {
	const maximum = "millrace.share.retention.hold.max.bytes"
	switch {
	case h.Capped && h.Effective == 0:
		return "the topic allows no holds, since its " + maximum + " is 0"
	case h.Capped:
		return "the topic's " + maximum + " is lower"
	case h.Effective < h.Bytes:
		return "it needs ALTER_CONFIGS on the topic, or the topic's " + maximum
	}
	return ""
}
