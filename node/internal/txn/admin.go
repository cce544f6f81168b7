package txn

import (
	"maps"
	"math"
	"slices"
	"time"

	"millrace/net/wire"
)

// DescribeRequest requests the state of a transactional ID.
type DescribeRequest struct{ ID string }

// ListRequest lists the transactional IDs for which Wanted returns true.
type ListRequest struct{ Wanted func(*Transaction) bool }

// AbortRequest aborts a producer ID's open transaction, as a timeout would, and gets its response once all
// partitions have their markers. TRANSACTIONAL_ID_NOT_FOUND means that no transaction is open here with this
// epoch; Number is then the number for a standalone marker.
type AbortRequest struct {
	ProducerID int64
	Epoch      int16
	// Look only checks: INVALID_TXN_STATE means that a transaction is open.
	Look bool

	id    string
	ended bool           // the transaction has been open
	after wire.ErrorCode // is the answer when it is not any more
}

func (r *DescribeRequest) transactionalID() string { return r.ID }
func (r *ListRequest) transactionalID() string     { return "" }
func (r *AbortRequest) transactionalID() string    { return r.id }

// Transaction is the state of a transactional ID. Partitions are those of the current transaction.
type Transaction struct {
	ID            string
	State         State
	ProducerID    int64
	Epoch         int16
	Timeout       time.Duration
	StartedMillis int64 // -1: none has begun
	Partitions    []Partition
}

func (c *Coordinator) describe(id string, r *record) Transaction {
	t := Transaction{ID: id, State: r.state, ProducerID: r.producer, Epoch: r.epoch, Timeout: time.Duration(r.timeout) * time.Millisecond,
		StartedMillis: c.reportedStart(id, r), Partitions: r.partitions}
	if r.state == Empty {
		t.StartedMillis = -1 // the record keeps that of the last one, so that the next has a higher number
	}
	return t
}

// look answers requests that need not wait for what is under way; false for others.
func (c *Coordinator) look(tag uint64, r Request) bool {
	switch q := r.(type) {
	case *DescribeRequest:
		if known := c.known[q.ID]; known != nil {
			c.reply(tag, Response{Found: []Transaction{c.describe(q.ID, known)}})
		} else {
			c.refuse(tag, wire.ErrTransactionalIdNotFound)
		}
	case *ListRequest:
		a := Response{}
		for _, id := range slices.Sorted(maps.Keys(c.known)) {
			if one := c.describe(id, c.known[id]); q.Wanted(&one) {
				a.Found = append(a.Found, one)
			}
		}
		c.reply(tag, a)
	case *ObserveRequest:
		c.reply(tag, Response{Observed: c.observe()})
	case *TearsRequest:
		c.reportTears(tag, q.Accept)
	case *AbortRequest:
		for id, known := range c.known { //host:ordered a producer id has one transactional id
			if known.producer == q.ProducerID || known.previous == q.ProducerID {
				q.id = id
				return false
			}
		}
		c.reply(tag, Unknown(math.MaxInt64))
	default:
		return false
	}
	return true
}

// evict ends an open transaction for its producer. What is decided already is only waited for.
func (c *Coordinator) evict(id string, r *record, tag uint64, q *AbortRequest) bool {
	named := r != nil && r.producer == q.ProducerID && q.Epoch >= r.epoch
	switch {
	case r != nil && r.state == Ongoing && named && q.Look, r != nil && r.state.preparing() && (named || r.was(q.ProducerID, q.Epoch)) && q.Look:
		c.refuse(tag, wire.ErrInvalidTxnState)
	case r != nil && r.state == Ongoing && named:
		q.ended = true
		c.abort(id, r)
		return false
	case r != nil && r.state.preparing() && (q.ended || named || r.was(q.ProducerID, q.Epoch)):
		q.ended = true
		if r.state == PrepareCommit {
			q.after = wire.ErrInvalidProducerEpoch // too late
		}
		return false
	case q.ended:
		c.refuse(tag, q.after)
	case r == nil:
		c.reply(tag, Unknown(math.MaxInt64))
	default:
		c.reply(tag, Unknown(r.startedMilli))
	}
	return true
}
