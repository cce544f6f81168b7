package hosted

import (
	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/queue"
)

// stateRefusal returns a retriable error if a partition may not add state of one of some kinds.
func (a *Admitter) stateRefusal(p *hostedPartition, kinds ...StateKind) (Result, bool) {
	for _, k := range kinds {
		if a.o.State.refuses(p, k) {
			a.o.State.Refused.Add(1)
			message := "the broker's state is at its limit, and this partition has too many " + k.String() +
				" (" + a.o.State.describeHolder(p) + "): see `millrace cluster health`"
			return Result{Error: wire.ErrKafkaStorageError, Message: message, AtStateLimit: true}, true
		}
	}
	return Result{}, false
}

// refuseState fails a request that would add state of some kinds beyond the StateBudget, and then returns true.
func (a *Admitter) refuseState(q *Request, kinds ...StateKind) bool {
	result, refused := a.stateRefusal(a.partitions.byID[q.partition], kinds...)
	if refused {
		a.noteRejection(q)
		q.answer(result)
	}
	return refused
}

// refuseProducerState is refuseState for the batch of an idempotent producer. An abort cannot be refused, so the limit
// on aborted transactions applies when a transaction begins. It also refuses a batch of a namespace that is over its
// budget, which likewise must not fail the retry of a stored batch.
func (a *Admitter) refuseProducerState(q *Request, p *hostedPartition, table *partition.Producers) bool {
	if q.overBudget != "" {
		a.noteRejection(q)
		q.answer(Result{Error: wire.ErrKafkaStorageError, Message: q.overBudget})
		return true
	}
	b, budget := &q.batch, a.o.State
	if budget.exceededBy(p, ProducerState) && table.Of(b.ProducerID).Epoch < 0 {
		return a.refuseState(q, ProducerState)
	}
	if b.Transactional() && budget.exceededBy(p, AbortedState) && table.OpenSince(b.ProducerID) < 0 {
		return a.refuseState(q, AbortedState)
	}
	return false
}

// grows reports whether an action whose spans reach up to end adds state. As in tooLarge, redeliveries and the
// deliveries of a queue without open records do not count, so that every queue can make progress.
func (s *queues) grows(id partition.ID, action *queue.Action, end int64) bool {
	q := s.of(id).Get(action.Group)
	if q == nil || action.Kind == queue.Again {
		return true
	}
	return action.Kind == queue.Take && end > q.Next && q.Len() > 0
}
