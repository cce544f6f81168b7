package coordinator

import (
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/statememory"
	"millrace/node/shard"
	"millrace/partition/batch"
)

// Machine is the state machine of one partition, with request type Q and response type A. It is owned by one
// task and does no I/O. Each output is handled completely before the next call.
type Machine[Q, A any] interface {
	// Apply applies a record of the log, or of a control batch.
	Apply(h *batch.Header, r *batch.Record) error
	// Elect makes the machine start serving; epoch is the partition's leader epoch.
	Elect(now Now, image *catalog.Image, epoch int32) Output[A]
	// Resign makes the machine stop serving.
	Resign(now Now) Output[A]
	// Follow passes the latest metadata.
	Follow(now Now, image *catalog.Image) Output[A]
	// Step handles a request. Its tag is nonzero and is returned with the response.
	Step(now Now, tag uint64, request Q) Output[A]
	// Reported handles a result that was passed to Report.
	Reported(now Now, report any) Output[A]
	// Deadline returns the time of the next call to Expire.
	Deadline() host.Instant
	Expire(now Now) Output[A]
	// Committed reports that an append was applied at baseOffset. Failed reports that it never will be, and
	// why.
	Committed(now Now, token uint64, baseOffset int64) Output[A]
	Failed(now Now, token uint64, code wire.ErrorCode) Output[A]
}

// Now is the time of a call: timers run on the monotonic clock, timestamps in records on the wall clock.
type Now struct {
	Instant    host.Instant
	WallMillis int64 // milliseconds since 1970
	// LeadMillis is how far the wall clock is known to be ahead. It does not count towards an expiry.
	LeadMillis int64
}

// Output is the work that a machine requests from its caller.
type Output[A any] struct {
	Replies []Reply[A]
	// Appends go to the partition in this order, each as one batch.
	Appends []Append
}

// And concatenates the outputs of two calls.
func (o Output[A]) And(next Output[A]) Output[A] {
	return Output[A]{Replies: append(o.Replies, next.Replies...), Appends: append(o.Appends, next.Appends...)}
}

// Reply is the response to the request with this tag. It is dropped if no caller is waiting.
type Reply[A any] struct {
	Tag    uint64
	Answer A
}

// Append is a batch for the partition. The token names it in Committed or Failed.
type Append struct {
	Token   uint64
	Records []batch.Record // keys and values; the rest is filled in
	// Allowance is added to max.message.bytes, for records whose size no client has chosen.
	Allowance int
	// Transaction is the records' transaction, or nil outside of transactions. Marker ends a transaction and
	// has no records.
	Transaction *Transaction
	Marker      *shard.Marker
}

// Transaction identifies a producer's transaction.
type Transaction struct {
	ProducerID int64
	Epoch      int16
	shard.Transaction
}

// Report passes a result to the machine that requested it. It does not block, and any task may call it.
type Report func(result any)

// Kind describes one type of coordinator.
type Kind[Q, A any] struct {
	// Name is used in task names and logs, such as "group".
	Name string
	// Topic is the internal topic.
	Topic string
	// New returns the machine of an empty partition.
	New func(image *catalog.Image, report Report) Machine[Q, A]
	// Refusal returns a response that has only an error code.
	Refusal func(request Q, code wire.ErrorCode) A
	// Prove reports whether a response requires confirmed leadership. Other responses are correct or harmless
	// even from a leader that was deposed without knowing it. If Prove is nil, no response requires
	// confirmation.
	Prove func(answer A) bool
	// Budget, if not nil, limits the memory of the machines, which must be Sized. It refuses the principals that hold
	// the most. It never removes state, and a new coordinator loads all of its partition.
	Budget *statememory.Account
	// ClockLead, if not nil, returns Now.LeadMillis for a reading of the wall clock.
	ClockLead func(wall time.Time) time.Duration
	// MaxMessageBytes is the topic's max.message.bytes.
	MaxMessageBytes func(image *catalog.Image, topic *catalog.Topic) int
}
