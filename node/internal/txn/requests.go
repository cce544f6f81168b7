package txn

import (
	"slices"
	"time"

	"millrace/net/wire"
)

// current is the producer id and the epoch with which the client goes on. A decided transaction may hand over to a new id.
func (r *record) current() (int64, int16) {
	if r.state.preparing() && r.next >= 0 {
		return r.next, 0
	}
	return r.producer, r.epoch
}

// is says whether a request comes from the producer as it is; was whether from the same instance before its epoch rose.
func (r *record) is(producer int64, epoch int16) bool {
	id, current := r.current()
	return producer == id && epoch == current
}

func (r *record) was(producer int64, epoch int16) bool {
	id := r.producer
	if r.previous >= 0 {
		id = r.previous
	}
	return r.lastEpoch >= 0 && epoch == r.lastEpoch && producer == id
}

// older is how a request is refused that comes neither from the producer as it is nor as it was.
func (c *Coordinator) older(id string, r *record, producer int64) wire.ErrorCode {
	current, _ := r.current()
	if producer == current || producer == r.producer || producer == r.previous || c.hasReplaced(id, producer) {
		return wire.ErrProducerFenced
	}
	return wire.ErrInvalidProducerIdMapping
}

// raised returns the record with the next epoch of the same instance. If no client may get that epoch, only the markers use it, and a
// new producer ID takes over.
func (c *Coordinator) raised(id string, r *record) *record {
	next := *r
	next.epoch, next.lastEpoch, next.previous, next.next, next.updated = r.epoch+1, r.epoch, -1, -1, c.now.WallMillis
	if !c.mayIssueNextEpoch(id, r) {
		next.next = c.generateID(id, r)
	}
	return &next
}

// complete is the record of a decided transaction whose partitions have their markers.
func (r *record) complete(wall int64) *record {
	next := *r
	next.state, next.partitions, next.updated = r.state+CompleteCommit-PrepareCommit, nil, wall
	if r.next >= 0 {
		next.previous, next.producer, next.epoch, next.next = r.producer, r.next, 0, -1
	}
	return &next
}

// abort ends an open transaction for its producer, whose epoch is old from then on.
func (c *Coordinator) abort(id string, r *record) {
	next := c.raised(id, r)
	next.state = PrepareAbort
	c.append(id, next, 0, Response{})
}

// handle answers a request, or hands out the append that it waits for. False when it has to wait for what is under way.
func (c *Coordinator) handle(id string, r *record, w waiting) bool {
	switch q := w.request.(type) {
	case *InitRequest:
		return c.init(id, r, w.tag, q)
	case *JoinRequest:
		return c.join(id, r, w.tag, q)
	case *EndRequest:
		if r == nil {
			c.refuse(w.tag, wire.ErrInvalidProducerIdMapping)
			return true
		}
		return c.decide(id, r, w.tag, q)
	case *AbortRequest:
		return c.evict(id, r, w.tag, q)
	}
	panic("txn: a request of an unknown type")
}

func (c *Coordinator) init(id string, r *record, tag uint64, q *InitRequest) bool {
	named := q.ProducerID >= 0
	if q.Timeout <= 0 || q.Timeout > c.config.MaxTimeout {
		c.refuse(tag, wire.ErrInvalidTransactionTimeout)
		return true
	}
	next := &record{lastEpoch: -1, previous: -1, next: -1, startedMilli: -1}
	switch {
	case r == nil:
		next.producer = c.generateID(id, nil)
	case named && !r.is(q.ProducerID, q.Epoch) && !r.was(q.ProducerID, q.Epoch):
		c.refuse(tag, wire.ErrProducerFenced)
		return true
	case r.state.preparing():
		return false
	case r.state == Ongoing:
		c.abort(id, r)
		return false
	case named && r.was(q.ProducerID, q.Epoch) && r.state == Empty && time.Duration(r.timeout)*time.Millisecond == q.Timeout:
		c.reply(tag, Response{ProducerID: r.producer, Epoch: r.epoch}) // it asks again
		return true
	case named && r.was(q.ProducerID, q.Epoch):
		*next = *r // its epoch rose when its transaction was ended
		next.state = Empty
	case !c.mayIssueNextEpoch(id, r):
		next.producer = c.generateID(id, r)
		if r.epoch+1 < c.config.LastEpoch {
			next.epoch = r.epoch + 1 // Flink takes epoch 0 to mean that the transactional ID has never been used
		}
		if named {
			next.previous, next.lastEpoch = r.producer, r.epoch
		}
	default:
		next.producer, next.epoch = r.producer, r.epoch+1
		if named {
			next.lastEpoch = r.epoch
		}
	}
	next.creator = q.Principal
	if r != nil && r.creator != "" {
		next.creator = r.creator
	}
	c.newest[id] = q.Connection
	next.timeout, next.updated = int32(q.Timeout/time.Millisecond), c.now.WallMillis
	c.append(id, next, tag, Response{ProducerID: next.producer, Epoch: next.epoch})
	return true
}

// late says whether a request of the present producer comes from a connection that it has given up.
func (c *Coordinator) late(id string, connection int64) bool {
	if connection == 0 || connection >= c.newest[id] {
		c.newest[id] = max(c.newest[id], connection)
		return false
	}
	return true
}

func (c *Coordinator) join(id string, r *record, tag uint64, q *JoinRequest) bool {
	switch {
	case r == nil:
		c.refuse(tag, wire.ErrInvalidProducerIdMapping)
		return true
	case !r.is(q.ProducerID, q.Epoch):
		c.refuse(tag, c.older(id, r, q.ProducerID))
		return true
	case q.Client < 2 && c.late(id, q.Connection):
		c.refuse(tag, wire.ErrNetworkException)
		return true
	case r.state.preparing():
		return false
	}
	all := q.Partitions
	if r.state == Ongoing {
		all = append(slices.Clone(r.partitions), q.Partitions...)
	}
	all = slices.Clone(all)
	slices.SortFunc(all, compare)
	all = slices.Compact(all)
	switch {
	case r.state == Ongoing && len(all) == len(r.partitions):
		c.reply(tag, Response{ProducerID: r.producer, Epoch: r.epoch, Number: r.startedMilli})
		return true
	case q.Verify:
		c.refuse(tag, wire.ErrTransactionAbortable)
		return true
	}
	next := *r
	next.partitions, next.client, next.updated = all, q.Client, c.now.WallMillis
	if r.state != Ongoing {
		next.state, next.startedMilli = Ongoing, max(c.now.WallMillis, r.startedMilli+1)
	}
	answer := Response{ProducerID: r.producer, Epoch: r.epoch, Number: next.startedMilli}
	c.append(id, &next, tag, answer)
	return true
}

func (c *Coordinator) decide(id string, r *record, tag uint64, q *EndRequest) bool {
	prepare, complete := PrepareAbort, CompleteAbort
	if q.Commit {
		prepare, complete = PrepareCommit, CompleteCommit
	}
	second := q.Client >= 2
	is := r.is(q.ProducerID, q.Epoch)
	repeated := (second && !is && r.was(q.ProducerID, q.Epoch) && r.state != Ongoing && r.state != Empty) || (!second && is && r.state != Ongoing)
	producer, epoch := r.current()
	switch {
	case is && !second && c.late(id, q.Connection):
		c.refuse(tag, wire.ErrNetworkException)
		return true
	case repeated && r.state == complete:
		c.reply(tag, Response{ProducerID: producer, Epoch: epoch})
		return true
	case repeated && r.state == prepare:
		return false
	case repeated && second && q.Commit:
		// An abort has raised the epoch, and a producer that commits did not ask for it: the transaction has timed out.
		// Kafka Streams recovers from this error, whereas INVALID_TXN_STATE shuts it down (KAFKA-20785).
		c.refuse(tag, wire.ErrProducerFenced)
		return true
	case repeated:
		c.refuse(tag, wire.ErrInvalidTxnState)
		return true
	case !is:
		c.refuse(tag, c.older(id, r, q.ProducerID))
		return true
	case r.state.preparing():
		return false
	case r.state != Ongoing && q.Commit:
		c.refuse(tag, wire.ErrInvalidTxnState)
		return true
	}
	next := *r
	next.updated, next.client = c.now.WallMillis, q.Client
	if second {
		next = *c.raised(id, r)
		next.client = q.Client
	}
	next.state = prepare
	if r.state != Ongoing {
		next.partitions = nil // the client does not know whether anything had begun
		next.startedMilli = max(c.now.WallMillis, r.startedMilli+1)
	}
	producer, epoch = next.current()
	answer := Response{ProducerID: producer, Epoch: epoch}
	c.append(id, &next, tag, answer)
	return true
}
