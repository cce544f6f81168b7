package partition

import "millrace/partition/batch"

// ProducerState is what is known of a producer, as DescribeProducers tells it.
type ProducerState struct {
	ID    int64
	Epoch int16
	// LastSequence is that of the last record, -1 when none of this epoch is remembered; LastTimestamp the greatest timestamp
	// of the last batch or marker, -1 when there is none.
	LastSequence  int32
	LastTimestamp int64
	// CoordinatorEpoch is of the last transaction marker, -1 when there was none; TransactionStart the first offset of the open
	// transaction, -1 when none is.
	CoordinatorEpoch int32
	TransactionStart int64
}

// List returns all known producers, by id.
func (p *Producers) List() []ProducerState {
	list := make([]ProducerState, 0, p.Len())
	if p.parent != nil {
		for _, id := range p.sorted() {
			list = append(list, p.Of(id))
		}
		return list
	}
	for id, e := range p.Image().all {
		list = append(list, stateOf(id, e))
	}
	return list
}

// Of is what is known of a producer; one that is not known has epoch -1.
func (p *Producers) Of(id int64) ProducerState { return stateOf(id, p.find(id)) }

func stateOf(id int64, e *producer) ProducerState {
	s := ProducerState{ID: id, Epoch: -1, LastSequence: batch.NoSequence, LastTimestamp: -1, CoordinatorEpoch: -1, TransactionStart: -1}
	if e == nil {
		return s
	}
	s.Epoch, s.CoordinatorEpoch, s.TransactionStart, s.LastTimestamp = e.epoch, e.coordinatorEpoch, e.transactionStart, e.wall
	if n := len(e.batches); n > 0 {
		s.LastSequence, s.LastTimestamp = e.batches[n-1].last, e.batches[n-1].timestamp
	}
	if e.coordinatorEpoch >= 0 && e.transactionStart < 0 {
		s.LastTimestamp = e.wall // the marker was the last
	}
	return s
}

// OpenIn says whether the producer has a transaction open in this epoch.
func (p *Producers) OpenIn(id int64, epoch int16) bool {
	e := p.find(id)
	return e != nil && e.epoch == epoch && e.transactionStart >= 0
}
