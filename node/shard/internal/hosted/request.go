package hosted

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/partition"
	"millrace/partition/batch"
)

// Result is the outcome of a request to a shard.
type Result struct {
	// Error is Kafka's error code. NOT_ENOUGH_REPLICAS_AFTER_APPEND means that the batch is committed, but with too few
	// copies. Any other error is definite: this request does not take effect later.
	Error wire.ErrorCode
	// Message optionally explains the error.
	Message string
	// BaseOffset is the offset of the batch's first record; for a duplicate, where it was appended first; for a
	// conditional append that was refused, the partition's next offset.
	BaseOffset int64
	// LogAppendTime is the broker's timestamp of the batch, -1 when the topic uses CreateTime. For a duplicate it is
	// the timestamp that the producer table has for the original.
	LogAppendTime int64
	// LogStart is the partition's log start offset, which DeleteRecords returns as the low watermark.
	LogStart int64
	// Value is what Machine.Apply returned for a command.
	Value any
	// Times has the timestamps of the write path's stages, for latency metrics.
	Times Times
	// AwaitedBucket is set if the commit has waited for the route through the bucket.
	AwaitedBucket bool
	// AtStateLimit is set if the StateBudget has caused the error.
	AtStateLimit bool
}

// Pending is the future result of a request. It may never be set, if the node stops or loses leadership without
// learning the entry's outcome, so wait with a deadline.
type Pending = host.Future[Result]

// Times records when a request passed each stage of the write path. A stage that was not reached or not measured is
// zero.
type Times struct {
	// Proposed is when the request became part of an entry, Durable when the entry was durable locally. Committed is
	// when it was known to be durable on a majority, Applied when readers could see it.
	Proposed, Durable, Committed, Applied host.Instant
}

// Request is an operation to be proposed as one record of an entry. pending is nil if no caller waits for the result.
type Request struct {
	pending   *Pending
	kind      uint8
	partition partition.ID
	batch     batch.Info
	hold      *host.Buffer
	acks      int16
	next      bool // see ClientBatch.FollowsRejected
	// inquire is ClientBatch.Inquire, and inquiry its result.
	inquiry inquiryState
	inquire func(batchorder.Inquiry)
	// client is the connection of a client's batch, and origin the same until the batch leaves the backlog; see
	// ClientBatch. urgent lets the batch pass others in the backlog.
	client, origin     *Origin
	unanswered, urgent bool
	// overBudget is ClientBatch.OverBudget.
	overBudget string
	// conditional is set if the batch must get the offset in value; see AppendAt.
	conditional bool
	// transaction is set for a transactional batch. marker is set for a request to end a transaction; admission encodes
	// its batch.
	transaction *Transaction
	marker      *Marker
	value       int64
	isEpochBase bool // see entry.Record
	number      uint64
	last        bool
	command     []byte
	step        *Import
	// term, if not 0, is the only term in which the request may be admitted.
	term uint64
}

// answer releases the request's buffer and delivers its result.
func (q *Request) answer(result Result) {
	q.drop()
	if q.pending != nil {
		q.pending.Set(result)
	}
}

// drop releases the request's buffer without completing the request.
func (q *Request) drop() {
	q.dequeued()
	if q.hold != nil {
		q.hold.Release()
		q.hold = nil
	}
}

// Waiter is a request that waits for its entry to become durable or be applied. The replica completes it.
type Waiter struct {
	Pending *Pending
	// Result is what the request gets if its entry is applied.
	Result Result
	// Copies is the number of durable copies that min.insync.replicas requires, or 0 if a majority suffices.
	Copies int
	// Acks is 1 if the leader's own durable copy suffices, and otherwise -1.
	Acks int16
	// IsBatch is set if the request's record is a batch.
	IsBatch bool
	// record is the position of the request's record in the entry. It is -1 for a duplicate, whose original is in this
	// entry or an earlier one.
	record int
}
