package hosted

import (
	"fmt"

	"millrace/partition"
	"millrace/partition/batch"
)

// admission is a partition's appended state on the leader: the applied state plus all batches proposed in this term. It
// assigns offsets, decides segment rolls and checks producer sequences. The time and the topic's settings are passed in
// as arguments.
type admission struct {
	// term is the leadership term for which this state is valid, or 0 if it is not initialized.
	term uint64
	// next is the offset of the next batch. tail describes the active segment, including proposed batches.
	next int64
	tail partition.Tail
	// producers is the producer table including proposed batches. It is forked on first use from applied, the table of
	// the partition's log.
	producers, applied *partition.Producers
	// step is the pending result of the last admitted import step. rebases is set if that step raises the epoch base.
	step    *Pending
	rebases bool
	// hasSpan is set once this leader has begun a span of its own in the partition's history (history.go).
	hasSpan bool
}

// admissionDecision is what admission has decided for one batch, with the previous state that is needed to undo it.
type admissionDecision struct {
	// next is the batch's base offset. tail is the state of the active segment before the batch.
	next int64
	tail partition.Tail
	// roll is set if the batch begins a new segment.
	roll bool
	// beginsSpan is set if a history record precedes the batch.
	beginsSpan bool
	// producer undoes the update of the producer table. sequence has the batch's producer ID, epoch and sequence
	// numbers.
	producer partition.Undo
	sequence partition.Sequence
}

// producerTable returns the producer table including proposed batches.
func (a *admission) producerTable() *partition.Producers {
	if a.producers == nil {
		a.producers = a.applied.Fork()
	}
	return a.producers
}

// check validates the epoch and sequence of an idempotent batch; see [partition.Producers.Check]. For a batch written
// by a coordinator (Transaction.Unsequenced), only the epoch is checked. With Transaction.Begins, an unknown producer
// must start at sequence 0.
func (a *admission) check(b *batch.Info, txn *Transaction) (v partition.Verdict, base, timestamp int64, err error) {
	if txn != nil {
		known := a.producerTable().Of(b.ProducerID).Epoch
		switch {
		case txn.Unsequenced && b.ProducerEpoch >= known:
			return partition.Accept, 0, 0, nil
		case txn.Begins && known < 0 && b.BaseSequence != 0:
			return partition.Accept, 0, 0, &batch.Error{Code: batch.OutOfOrderSequenceNumber,
				Message: fmt.Sprintf("unknown producer %d starts at sequence %d", b.ProducerID, b.BaseSequence)}
		}
	}
	return a.producerTable().Check(partition.SequenceOf(&b.Header))
}

// admit assigns a batch its offset and advances the appended state. m is nil unless the batch is a transaction marker.
func (a *admission) admit(b *batch.Info, m *Marker, c partition.RollConfig, wall int64) admissionDecision {
	d := admissionDecision{next: a.next, tail: a.tail, sequence: partition.SequenceOf(&b.Header)}
	incoming := partition.Incoming{
		LastOffset: a.next + int64(b.LastOffsetDelta), MaxTimestamp: b.MaxTimestamp, Bytes: int64(len(b.Bytes)),
	}
	d.roll = a.tail.RollNeeded(incoming, c, wall)
	a.tail.Add(a.next, incoming, d.roll, wall)
	a.next = incoming.LastOffset + 1
	switch {
	case !b.Idempotent():
	case m != nil:
		d.producer = a.producerTable().End(b.ProducerID, b.ProducerEpoch, m.CoordinatorEpoch, wall)
	default:
		d.producer = a.producerTable().Update(d.sequence, d.next, b.MaxTimestamp, wall)
	}
	return d
}

// undo reverts an admission. Several admissions must be undone in reverse order.
func (a *admission) undo(d *admissionDecision) {
	a.next, a.tail = d.next, d.tail
	if d.beginsSpan {
		a.hasSpan = false
	}
	if a.producers != nil {
		a.producers.Undo(d.producer)
	}
}
