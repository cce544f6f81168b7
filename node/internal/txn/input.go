package txn

import (
	"time"

	"millrace/net/wire"
	"millrace/node/host"
)

// Config holds the broker's transaction settings.
type Config struct {
	// MaxTimeout is transaction.max.timeout.ms, Expiration transactional.id.expiration.ms.
	MaxTimeout, Expiration time.Duration
	// Patience is how long a request waits for a pending operation before it fails with
	// CONCURRENT_TRANSACTIONS.
	Patience time.Duration
	// Sweep is the interval between scans for expired transactional IDs.
	Sweep time.Duration
	// LastEpoch is never issued to a client; a new producer ID replaces the old one first.
	LastEpoch int16
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{MaxTimeout: 15 * time.Minute, Expiration: 7 * 24 * time.Hour, Patience: time.Second, Sweep: time.Hour, LastEpoch: lastEpoch}
}

// Now is the time of a call: timers run on the monotonic clock, timestamps in records on the wall clock.
type Now struct {
	Instant    host.Instant
	WallMillis int64
	// LeadMillis is how far the wall clock is known to be ahead. It does not count towards an expiry.
	LeadMillis int64
}

// Request is one of InitRequest, JoinRequest and EndRequest, or of those in admin.go, observe.go and tears.go.
type Request interface{ transactionalID() string }

// InitRequest requests a producer ID and epoch, and ends any ongoing transaction of the transactional ID.
type InitRequest struct {
	ID      string
	Timeout time.Duration
	// ProducerID and Epoch are the producer's current values; -1 for a new instance.
	ProducerID int64
	Epoch      int16
	// Connection numbers the client's connection; later connections have higher numbers.
	Connection int64
	// Principal becomes the creator of an ID that has none.
	Principal string
}

// JoinRequest adds partitions to the transaction, starting it if necessary.
type JoinRequest struct {
	ID         string
	ProducerID int64
	Epoch      int16
	Partitions []Partition
	// Verify only checks whether the partitions were added.
	Verify bool
	// Client is 2 if the client uses version 2 of the transaction protocol.
	Client     int16
	Connection int64 // 0 when the leader of a partition asks
}

// EndRequest commits or aborts the transaction. NETWORK_EXCEPTION means that a request arrived late, on a
// connection that the client has abandoned.
type EndRequest struct {
	ID         string
	ProducerID int64
	Epoch      int16
	Commit     bool
	Client     int16
	Connection int64
}

func (r *InitRequest) transactionalID() string { return r.ID }
func (r *JoinRequest) transactionalID() string { return r.ID }
func (r *EndRequest) transactionalID() string  { return r.ID }

// Response is the response to any request. After InitRequest and EndRequest, ProducerID and Epoch are the
// values that the producer continues with.
type Response struct {
	Error      wire.ErrorCode
	ProducerID int64
	Epoch      int16
	// Number is the transaction's number after JoinRequest; see Mark.
	Number int64
	// Found is the result of DescribeRequest and ListRequest.
	Found []Transaction `json:",omitempty"`
	// Observed is the result of ObserveRequest.
	Observed *Observed `json:"-"`
	// Compared is the result of TearsRequest.
	Compared *Comparisons `json:",omitempty"`
}

// Final reports whether the recipient acts on the response without retrying: a producer stops, or a marker is
// written. A deposed coordinator may be too stale to give such a response.
func (r Response) Final() bool {
	switch r.Error {
	case wire.ErrNone:
		return len(r.Found) > 0 || r.Compared != nil || (r.Observed != nil && len(r.Observed.Tears) > 0)
	case wire.ErrNotCoordinator, wire.ErrCoordinatorNotAvailable, wire.ErrCoordinatorLoadInProgress, wire.ErrConcurrentTransactions,
		wire.ErrNetworkException:
		return false
	}
	return true
}

// Refusal returns a response that has only an error code.
func Refusal(_ Request, code wire.ErrorCode) Response {
	return Response{Error: code, ProducerID: -1, Epoch: -1}
}

// Unknown returns the response for when no open transaction is known. A standalone marker gets the given
// number.
func Unknown(number int64) Response {
	return Response{Error: wire.ErrTransactionalIdNotFound, ProducerID: -1, Epoch: -1, Number: number}
}

// Output is the work that a call requests from its caller.
type Output struct {
	Replies []Reply
	Appends []Append
	Marks   []Mark
	// Ended are the transactions that were decided, for metrics.
	Ended []Ending
	// Tears are new ones whose records were just committed, for the broker's log.
	Tears []Tear
	// Confirm asks the caller to bring the expiration up to date, and then to call Confirmed.
	Confirm bool
}

// Reply is the response to the request with this tag.
type Reply struct {
	Tag      uint64
	Response Response
}

// Record is a key and a value for the log; a nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// Append is a batch for the log. The token names it in Committed or Failed.
type Append struct {
	Token   uint64
	Records []Record
	// Creator is to be stored beside the last of Records, and passed to Apply.
	Creator string
	// Receipts are further records of the batch. They do not count towards max.message.bytes.
	Receipts []Record
}

// Mark is a transaction marker, to be written to each of the partitions with retries until it succeeds.
type Mark struct {
	ID         string
	ProducerID int64
	// Epoch is the marker's epoch, with which the producer continues.
	Epoch  int16
	Commit bool
	// CoordinatorEpoch is the leader epoch of the coordinator's partition. Partitions reject markers with an
	// older one.
	CoordinatorEpoch int32
	// Number orders the transactions within an epoch. Raised reports that Epoch is higher than the
	// transaction's epoch.
	Number     int64
	Raised     bool
	Partitions []Partition
}
