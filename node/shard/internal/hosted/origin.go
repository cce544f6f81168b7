package hosted

import (
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/batchorder"
	"millrace/node/shard/internal/entry"
	"millrace/partition"
	"millrace/partition/batch"
)

// Origin is a client connection, as the shards that hold its batches see it. Any task may use it.
type Origin struct {
	// queued counts the batches that no shard has admitted or refused yet.
	queued    *host.Counter
	abandoned *host.Counter
	// failed is the producer epoch that has last reused a sequence on this connection; see refuseSequence.
	failed *host.Snapshot[producerEpoch]
}

// producerEpoch identifies one epoch of a producer.
type producerEpoch struct {
	producer int64
	epoch    int16
}

// NewOrigin returns the Origin of a new connection.
func NewOrigin(tasks host.Tasks) *Origin {
	return &Origin{
		queued: host.NewCounter(tasks), abandoned: host.NewCounter(tasks),
		failed: host.NewSnapshot(tasks, &producerEpoch{producer: batch.NoProducer}),
	}
}

// Queued reports whether a batch of the connection waits in a shard's backlog.
func (o *Origin) Queued() bool { return o.queued.Load() > 0 }

// Abandon makes the shards refuse the connection's waiting batches with REQUEST_TIMED_OUT. It is permanent: a later
// batch would overtake the retry of a refused one, and a producer without idempotence has no sequence numbers to
// prevent that.
func (o *Origin) Abandon() { o.abandoned.Add(1) }

// Abandoned reports whether Abandon was called.
func (o *Origin) Abandoned() bool { return o.abandoned.Load() > 0 }

// AbandonedMessage explains the refusal of a batch of an abandoned Origin.
const AbandonedMessage = "the broker is overloaded, and the batch was not written within the request's timeout"

// ClientBatch is a batch from a client connection.
type ClientBatch struct {
	Partition partition.ID
	// Batch, Hold and Acks are as in Handle.Append.
	Batch batch.Info
	Hold  *host.Buffer
	Acks  int16
	// Conditional is set if Condition.Offset applies, as in Handle.AppendAt. The other fields of Condition always
	// apply.
	Conditional bool
	Condition   Condition
	Origin      *Origin
	// FollowsRejected is set if a mirror's forwarder may have rejected an earlier batch of the producer. The batch then
	// gets a retriable error, unless the partition knows the producer.
	FollowsRejected bool
	// Inquire asks the brokers about the batch of an unknown producer, without blocking. If nil, nobody is asked.
	Inquire func(batchorder.Inquiry)
	// Unanswered is set if the client expects no response. It cannot retry, so the batch is written even if Origin is
	// abandoned.
	Unanswered bool
	// Light lets the batch pass those of other connections in the backlog.
	Light bool
	// OverBudget, unless it is empty, is why an idempotent batch is refused if the partition does not have it yet.
	OverBudget string
}

// AppendFrom is Append and its variants, for a batch from a client connection.
func (h *Handle) AppendFrom(b *ClientBatch) *Pending {
	if b.Hold != nil {
		b.Hold.Retain()
	}
	q := &Request{
		kind: entry.KindBatch, partition: b.Partition, batch: b.Batch, hold: b.Hold, acks: b.Acks,
		next: b.FollowsRejected, inquire: b.Inquire, conditional: b.Conditional, value: b.Condition.Offset,
		origin: b.Origin, client: b.Origin, unanswered: b.Unanswered, urgent: b.Light, overBudget: b.OverBudget,
	}
	if b.Condition.Transactional {
		transaction := b.Condition.Transaction
		q.transaction = &transaction
	}
	b.Origin.queued.Add(1)
	return h.request(q)
}

// dequeued tells the request's Origin that it waits no longer. It is idempotent.
func (q *Request) dequeued() {
	if q.origin != nil {
		q.origin.queued.Add(-1)
		q.origin = nil
	}
}

// dropIfAbandoned refuses a request whose client has given up, and reports whether it did.
func (a *Admitter) dropIfAbandoned(q *Request) bool {
	if q.origin == nil || q.unanswered || !q.origin.Abandoned() {
		return false
	}
	a.noteRejection(q)
	q.answer(Result{Error: wire.ErrRequestTimedOut, Message: AbandonedMessage})
	return true
}
