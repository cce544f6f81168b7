package share

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/partition/queue"
)

// Key names a queue: what one share group has in one partition.
type Key struct {
	Group     string
	Topic     [16]byte
	Partition int32
}

// Subscription is what a group's coordinator knows of a queue.
type Subscription struct {
	// Epoch is that of the coordinator's record that began the group's use of the partition, or last altered its offset. A queue
	// with an older epoch is left over from before, and is opened anew.
	Epoch queue.Epoch
	// Start is where such a queue begins: an altered offset, 0 for a partition that was added after the group subscribed, or
	// StartByConfig.
	Start int64
	// ByConfig is set by a leader that has replaced StartByConfig with an offset.
	ByConfig bool `json:"-"`
}

// StartByConfig says that share.auto.offset.reset decides where a queue begins.
const StartByConfig = -1

// Coordinators is what a partition's leader asks of the group coordinators. Its methods block, and reach any broker.
type Coordinators interface {
	// Subscription fails with GROUP_ID_NOT_FOUND if there is no such share group, and with UNKNOWN_TOPIC_ID if the group has
	// never subscribed to the topic or its offsets are being deleted.
	Subscription(key Key, deadline host.Instant) (Subscription, wire.ErrorCode)
}

// Position is how far a group has come in a queue.
type Position struct {
	// Start and Lag are -1 if the queue was never opened.
	Start, Lag  int64
	LeaderEpoch int32
	Error       wire.ErrorCode
}

// Locks counts the records of a queue that HTTP workers hold.
type Locks struct {
	Records int64
	Error   wire.ErrorCode
}

// Leaders is what a group coordinator asks of the partitions' leaders. Its methods block, and reach any broker. They return one
// result for each key, and may be repeated. A queue ignores an order whose epoch is older than its own, which is no error.
type Leaders interface {
	// Reset makes each queue begin at its start offset, and opens it if necessary.
	Reset(keys []Key, starts []int64, epoch queue.Epoch, deadline host.Instant) []wire.ErrorCode
	// Close deletes the queues. A queue or partition that does not exist is no error.
	Close(keys []Key, epoch queue.Epoch, deadline host.Instant) []wire.ErrorCode
	Positions(keys []Key, deadline host.Instant) []Position
	// HTTPLocks counts the locks of HTTP workers, and with release ends them.
	HTTPLocks(keys []Key, release bool, deadline host.Instant) []Locks
}
