package shard

import (
	"fmt"

	"millrace/partition"
	"millrace/partition/batch"
)

// admission is what the leader of a partition knows of it with all that was proposed in the term, applied or not. It decides
// the offset of a batch, whether a segment begins with it, and whether its producer may send it. It is pure: the time and
// the topic's settings are arguments.
type admission struct {
	// term is the leader's term, 0 on a replica that has not led.
	term uint64
	// next is the offset of the next batch, tail the segment that it goes to.
	next int64
	tail partition.Tail
	// producers are those of the log with what is proposed; nil until somebody asks for them. applied are those of the log.
	producers, applied *partition.Producers
	// step is the result of the last import step, and rebases says that it changes the leader epoch.
	step    *Pending
	rebases bool
}

// admitted is what admission decided about one batch, with what takes the decision back.
type admitted struct {
	// next is the batch's first offset, tail the segment before it.
	next int64
	tail partition.Tail
	// roll says that the batch begins a new segment.
	roll bool
	// producer takes back what the table of producers was told, sequence is what the batch says of its producer.
	producer partition.Undo
	sequence partition.Sequence
}

// known is the table of producers with all that is proposed.
func (a *admission) known() *partition.Producers {
	if a.producers == nil {
		a.producers = a.applied.Fork()
	}
	return a.producers
}

// check says whether an idempotent producer may send a batch, see [partition.Producers.Check]. The sequence of an
// unsequenced batch says nothing: only its epoch counts.
func (a *admission) check(b *batch.Info, of *Transaction) (v partition.Verdict, base, timestamp int64, err error) {
	if of != nil {
		known := a.known().Of(b.ProducerID).Epoch
		switch {
		case of.Unsequenced && b.ProducerEpoch >= known:
			return partition.Accept, 0, 0, nil
		case of.Begins && known < 0 && b.BaseSequence != 0:
			return partition.Accept, 0, 0, &batch.Error{Code: batch.OutOfOrderSequenceNumber,
				Message: fmt.Sprintf("unknown producer %d starts at sequence %d", b.ProducerID, b.BaseSequence)}
		}
	}
	return a.known().Check(partition.SequenceOf(&b.Header))
}

// admit gives a batch its offset. m is nil for a client's batch, and for a marker what it ends.
func (a *admission) admit(b *batch.Info, m *Marker, c partition.RollConfig, wall int64) admitted {
	d := admitted{next: a.next, tail: a.tail, sequence: partition.SequenceOf(&b.Header)}
	incoming := partition.Incoming{
		LastOffset: a.next + int64(b.LastOffsetDelta), MaxTimestamp: b.MaxTimestamp, Bytes: int64(len(b.Bytes)),
	}
	d.roll = a.tail.RollNeeded(incoming, c, wall)
	a.tail.Add(a.next, incoming, d.roll, wall)
	a.next = incoming.LastOffset + 1
	switch {
	case !b.Idempotent():
	case m != nil:
		d.producer = a.known().End(b.ProducerID, b.ProducerEpoch, m.CoordinatorEpoch, wall)
	default:
		d.producer = a.known().Update(d.sequence, d.next, b.MaxTimestamp, wall)
	}
	return d
}

// undo takes back a decision. Several are taken back in reverse order.
func (a *admission) undo(d *admitted) {
	a.next, a.tail = d.next, d.tail
	if a.producers != nil {
		a.producers.Undo(d.producer)
	}
}
