package partition

import (
	"slices"

	"millrace/partition/batch"
)

// ProducerState is a producer's state as the DescribeProducers API reports it.
type ProducerState struct {
	ID    int64
	Epoch int16
	// LastSequence is the sequence number of the last record in this epoch, or -1.
	LastSequence int32
	// LastBatch is the base offset of the last batch in this epoch, or -1.
	LastBatch int64
	// LastTimestamp is the largest timestamp of the last batch, or the entry time of the producer's last write if it
	// has no batch in this epoch, or has had a marker and has no open transaction. It is -1 for an unknown producer.
	LastTimestamp int64
	// CoordinatorEpoch is the coordinator epoch of the last marker, or -1.
	CoordinatorEpoch int32
	// TransactionStart is the first offset of the open transaction, or -1.
	TransactionStart int64
}

// List returns the producers sorted by id. A fork lists only its own entries.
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

// Among returns the known producers that are in a sorted list of ids. It visits only the shorter of table and list.
func (p *Producers) Among(ids []int64) (list []ProducerState) {
	if p.parent == nil && p.Len() < len(ids) {
		return slices.DeleteFunc(p.List(), func(s ProducerState) bool {
			_, listed := slices.BinarySearch(ids, s.ID)
			return !listed
		})
	}
	for _, id := range ids {
		if e := p.find(id); e != nil {
			list = append(list, stateOf(id, e))
		}
	}
	return list
}

// Of returns a producer's state. Epoch is -1 if the producer is unknown.
func (p *Producers) Of(id int64) ProducerState { return stateOf(id, p.find(id)) }

// Idle returns the states of up to limit producers that Evict(cutoff) would delete.
func (p *Producers) Idle(cutoff int64, limit int) (idle []ProducerState) {
	var e producer
	for _, page := range p.Image().pages {
		if page.oldest > cutoff || len(idle) >= limit {
			continue
		}
		page.each(&e, func(id int64) bool {
			if e.idleSince(cutoff) {
				idle = append(idle, stateOf(id, &e))
			}
			return len(idle) < limit
		})
	}
	return idle
}

func stateOf(id int64, e *producer) ProducerState {
	s := ProducerState{ID: id, Epoch: -1, LastSequence: batch.NoSequence, LastTimestamp: -1, CoordinatorEpoch: -1,
		TransactionStart: -1, LastBatch: -1}
	if e == nil {
		return s
	}
	s.Epoch, s.CoordinatorEpoch = e.epoch, e.coordinatorEpoch
	s.TransactionStart, s.LastTimestamp = e.transactionStart, e.wall
	if n := e.batchCount; n > 0 {
		s.LastSequence, s.LastTimestamp = e.window[n-1].last, e.window[n-1].timestamp
		s.LastBatch = e.window[n-1].base
	}
	if e.coordinatorEpoch >= 0 && e.transactionStart < 0 {
		s.LastTimestamp = e.wall // the producer's last write was a marker
	}
	return s
}

// OpenIn reports whether the producer has a transaction open in this epoch.
func (p *Producers) OpenIn(id int64, epoch int16) bool {
	e := p.find(id)
	return e != nil && e.epoch == epoch && e.transactionStart >= 0
}
