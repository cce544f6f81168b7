package hosted

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
)

// Inbox passes work from any task to the shard's task. Both methods return false once the shard has stopped.
type Inbox interface {
	// Put has a request passed to Admitter.Enqueue. It blocks while the inbox is full.
	Put(*Request) bool
	// Post has a function called with the shard's partitions. It never blocks.
	Post(func(*Partitions)) bool
}

// Handle is how other tasks use the partitions of a shard: it submits requests, runs queries in the shard's task, and
// reads what that task has published. Its methods may be called from any task.
type Handle struct {
	host  host.Host
	inbox Inbox
	// places is the published directory. migrating is its subset that is migrating into or out of the shard.
	places, migrating *host.Snapshot[directory]
	// queueSets has the published queues. queueChanges is woken when they change.
	queueSets    *host.Snapshot[queueSets]
	queueChanges *host.Watchers
	// producerEntries counts the producer-partition pairs.
	producerEntries *host.Counter
}

func newHandle(h host.Host, inbox Inbox) *Handle {
	return &Handle{
		host: h, inbox: inbox,
		places: host.NewSnapshot(h.Tasks, &directory{}), migrating: host.NewSnapshot(h.Tasks, &directory{}),
		queueSets: host.NewSnapshot(h.Tasks, &queueSets{}), queueChanges: host.NewWatchers(h.Tasks),
		producerEntries: host.NewCounter(h.Tasks),
	}
}

// ask runs a function in the shard's task and returns its future result, or false if the shard has stopped. If the
// shard stops or fails later, the future may never complete.
func ask[T any](h *Handle, what func(*Partitions) T) (*host.Future[T], bool) {
	result := host.NewFuture[T](h.host.Tasks)
	return result, h.inbox.Post(func(s *Partitions) { result.Set(what(s)) })
}

// request submits a request to the shard, and returns its future result.
func (h *Handle) request(q *Request) *Pending {
	q.pending = host.NewFuture[Result](h.host.Tasks)
	if !h.inbox.Put(q) {
		q.answer(Result{Error: wire.ErrNotLeaderOrFollower, Message: "the node is stopping"})
	}
	return q.pending
}

// Append appends a validated batch to a partition. Batches from one task to one partition are appended in call order.
// Append blocks while the inbox is full.
//
// The shard stamps the base offset and leader epoch into b.Bytes, which the caller must not access afterwards. It
// retains hold until it is done with the bytes; hold is nil if they are not reference-counted.
//
// With acks -1 the result is set when the batch is applied, and thus durable on a majority; with 1 when it is durable
// locally; with 0 when it has its offset. Acks -1 also waits for any further copies that min.insync.replicas requires,
// even for a duplicate. A shard with one replica treats 1 as -1.
func (h *Handle) Append(p partition.ID, b batch.Info, hold *host.Buffer, acks int16) *Pending {
	if hold != nil {
		hold.Retain()
	}
	return h.request(&Request{kind: entry.KindBatch, partition: p, batch: b, hold: hold, acks: acks})
}

// Propose replicates a command for the Machine. The result's Value is what Machine.Apply returned.
func (h *Handle) Propose(command []byte) *Pending {
	return h.request(&Request{kind: entry.KindCommand, command: command})
}

// DeleteRecords moves the log start of a partition up to offset; -1 means its end. The result's LogStart is the
// resulting log start, which never decreases. An offset after the end fails with OFFSET_OUT_OF_RANGE.
func (h *Handle) DeleteRecords(p partition.ID, offset int64) *Pending {
	return h.request(&Request{kind: entry.KindLogStart, partition: p, value: offset})
}

// Adopt creates an empty partition with the given first leader epoch. With -1, the leader epoch always equals the
// shard's term. An existing partition is left unchanged.
func (h *Handle) Adopt(p partition.ID, epoch int32) *Pending {
	return h.request(&Request{kind: entry.KindAdopt, partition: p, value: int64(epoch)})
}

// Drop removes a partition. If the shard does not have it, the result is UNKNOWN_TOPIC_OR_PARTITION.
func (h *Handle) Drop(p partition.ID) *Pending {
	return h.request(&Request{kind: entry.KindDrop, partition: p})
}

// Roll starts a new segment, unless the active one is empty.
func (h *Handle) Roll(id partition.ID) *Pending {
	return h.request(&Request{kind: entry.KindRoll, partition: id})
}
