package txn

import (
	"fmt"
	"slices"
	"strings"

	"millrace/net/wire"
)

// State is a transaction's state, numbered as in Kafka.
type State int8

// The states.
const (
	Empty State = iota
	Ongoing
	PrepareCommit
	PrepareAbort
	CompleteCommit
	CompleteAbort
)

var stateNames = [...]string{"Empty", "Ongoing", "PrepareCommit", "PrepareAbort", "CompleteCommit", "CompleteAbort"}

// String returns Kafka's name for the state.
func (s State) String() string {
	if s < 0 || int(s) >= len(stateNames) {
		return "Unknown"
	}
	return stateNames[s]
}

// preparing says that the transaction is decided and its markers are being written.
func (s State) preparing() bool { return s == PrepareCommit || s == PrepareAbort }

// Partition is a partition in a transaction.
type Partition struct {
	Topic string
	Index int32
}

func compare(a, b Partition) int {
	if c := strings.Compare(a.Topic, b.Topic); c != 0 {
		return c
	}
	return int(a.Index) - int(b.Index)
}

// record is what the log says of a transactional id. It never changes.
type record struct {
	// creator is the principal to which the id is charged, or "" if it is unknown. It is stored beside the value.
	creator  string
	producer int64
	epoch    int16
	// client is 2 when the transaction's client speaks the second version of the protocol.
	client int16
	state  State
	// lastEpoch is the epoch of which this one is the continuation, by the same instance of the producer; -1 when there is none.
	// previous is the producer id that it belongs to when the id has changed with it, else -1.
	lastEpoch int16
	previous  int64
	// next is the producer id that takes over with epoch 0 when the transaction is complete, else -1.
	next         int64
	timeout      int32       // milliseconds
	partitions   []Partition // sorted
	updated      int64       // milliseconds since 1970
	startedMilli int64       // -1: none
}

const (
	keyVersion   = 0
	valueVersion = 1
)

func encodeKey(id string) ([]byte, error) {
	return wire.AppendRecord([]byte{0, keyVersion}, &wire.TransactionLogKey{TransactionalId: id}, keyVersion)
}

func (r *record) encode(id string) (Record, error) {
	key, err := encodeKey(id)
	if err != nil {
		return Record{}, err
	}
	v := wire.NewTransactionLogValue()
	v.ProducerId, v.ProducerEpoch, v.TransactionTimeoutMs, v.TransactionStatus = r.producer, r.epoch, r.timeout, int8(r.state)
	v.PreviousProducerId, v.NextProducerId, v.ClientTransactionVersion, v.MillraceLastEpoch = r.previous, r.next, r.client, r.lastEpoch
	v.TransactionLastUpdateTimestampMs, v.TransactionStartTimestampMs = r.updated, r.startedMilli
	if r.state != Empty {
		v.TransactionPartitions = []wire.TransactionLogValuePartitionsSchema{}
	}
	for _, p := range r.partitions {
		if n := len(v.TransactionPartitions); n == 0 || v.TransactionPartitions[n-1].Topic != p.Topic {
			v.TransactionPartitions = append(v.TransactionPartitions, wire.TransactionLogValuePartitionsSchema{Topic: p.Topic})
		}
		last := &v.TransactionPartitions[len(v.TransactionPartitions)-1]
		last.PartitionIds = append(last.PartitionIds, p.Index)
	}
	value, err := wire.AppendRecord([]byte{0, valueVersion}, v, valueVersion)
	return Record{Key: key, Value: value}, err
}

// decodeKey returns the transactional id; false for a key of a kind that this release does not know.
func decodeKey(b []byte) (string, bool, error) {
	r := wire.NewReader(b)
	version := r.Int16()
	if r.Err() == nil && version != keyVersion {
		return "", false, nil
	}
	var m wire.TransactionLogKey
	m.Decode(r, keyVersion)
	r.ExpectEnd()
	if err := r.Err(); err != nil {
		return "", false, fmt.Errorf("decode __transaction_state key: %w", err)
	}
	return m.TransactionalId, true, nil
}

func decodeValue(b []byte) (*record, error) {
	r := wire.NewReader(b)
	version := r.Int16()
	if r.Err() == nil && (version < 0 || version > valueVersion) {
		return nil, fmt.Errorf("__transaction_state record has version %d; supported versions are 0 and 1", version)
	}
	var v wire.TransactionLogValue
	v.Decode(r, version)
	r.ExpectEnd()
	if err := r.Err(); err != nil {
		return nil, fmt.Errorf("decode __transaction_state record version %d: %w", version, err)
	}
	out := &record{producer: v.ProducerId, epoch: v.ProducerEpoch, lastEpoch: v.MillraceLastEpoch, previous: v.PreviousProducerId,
		next: v.NextProducerId, client: v.ClientTransactionVersion, timeout: v.TransactionTimeoutMs, state: State(v.TransactionStatus),
		updated: v.TransactionLastUpdateTimestampMs, startedMilli: v.TransactionStartTimestampMs}
	if out.state < Empty || out.state > CompleteAbort {
		return nil, fmt.Errorf("__transaction_state record has unknown state %d", out.state)
	}
	for _, t := range v.TransactionPartitions {
		for _, i := range t.PartitionIds {
			out.partitions = append(out.partitions, Partition{t.Topic, i})
		}
	}
	slices.SortFunc(out.partitions, compare)
	out.partitions = slices.Compact(out.partitions)
	return out, nil
}
