package group

import (
	"slices"

	"millrace/net/wire"
)

// operations changes groups other than classic ones by one operation after the other. An operation looks at its group as those before it
// left it, stored or not, and is answered when all that it looked at is stored.
//
// Of each group one append is open at a time. What comes meanwhile waits, and goes into the next one together. If the
// append fails, the group is again what the image says, and who waited for it is told so.
type operations struct {
	*call
	journal *journal
	groups  *groups
	queues  map[string]*queue
	// evaluate finds out what an operation comes to. It changes nothing.
	evaluate func(groupID string, op operation) (outcome, *refusal)
	// staged is the number of records that precede the evaluated operation in its batch.
	staged int
	// reload makes a group again what the image says.
	reload func(groupID string, code ErrorCode)
}

// batchBytes is when a batch takes no further operation. An operation's own records are never divided.
const batchBytes = 256 << 10

// queue holds the operations of one group. It is there as long as an append is open or an operation waits.
type queue struct {
	open     bool // an append has no fate yet
	draining bool
	waiting  []operation
}

// operation is a request, or something that a timer or another operation brought about, whose tag is 0.
type operation struct {
	tag     uint64
	request Request
}

// outcome is what an operation comes to.
type outcome struct {
	records []Record
	size    int
	reply   Response // nil: none
	// accepted runs when the leader's group has changed. stored, if there is one, runs when the records are stored, and
	// answers the request.
	accepted, stored func()
}

// resign ends what waits. Appends that are open get their fate all the same.
func (o *operations) resign() {
	for _, id := range sortedKeys(o.queues) {
		for _, op := range o.queues[id].waiting {
			o.giveUp(op, wire.ErrNotCoordinator)
		}
	}
	clear(o.queues)
}

// busy says whether operations of the group are under way. Then requests of the classic protocol wait for their turn, too.
func (o *operations) busy(groupID string) bool { return o.queues[groupID] != nil }

// enter puts an operation behind the others of its group.
func (o *operations) enter(groupID string, op operation) {
	q := o.queues[groupID]
	if q == nil {
		q = &queue{}
		o.queues[groupID] = q
	}
	q.waiting = append(q.waiting, op)
	o.drain(groupID, q)
}

// enterOnce is enter, unless an operation of this kind waits already.
func (o *operations) enterOnce(groupID string, op operation, alike func(Request) bool) {
	if q := o.queues[groupID]; q != nil && slices.ContainsFunc(q.waiting, func(op operation) bool { return alike(op.request) }) {
		return
	}
	o.enter(groupID, op)
}

// evaluated is a batch of operations with their records.
type evaluated struct {
	records []Record
	size    int
	done    []finished
}

// finished is an operation whose outcome waits for its batch.
type finished struct {
	op  operation
	out outcome
}

// drain carries out what waits until an append is open or nothing waits.
func (o *operations) drain(groupID string, q *queue) {
	if q.open || q.draining {
		return
	}
	q.draining = true
	for len(q.waiting) > 0 && !q.open {
		o.store(groupID, q, o.carryOut(groupID, q))
	}
	q.draining = false
	if !q.open && o.queues[groupID] == q {
		delete(o.queues, groupID)
	}
}

// carryOut makes one batch of what waits.
func (o *operations) carryOut(groupID string, q *queue) evaluated {
	var b evaluated
	for len(q.waiting) > 0 && b.size < batchBytes {
		op := q.waiting[0]
		o.staged = len(b.records)
		out, refused := o.evaluate(groupID, op)
		o.staged = 0
		switch {
		case refused != nil:
			out = outcome{reply: refused.to(op.request)}
			if op.tag == 0 {
				o.giveUp(op, refused.code)
			}
		case len(b.records) > 0 && b.size+out.size > 2*batchBytes:
			return b // it is carried out again, in a batch of its own
		}
		q.waiting = q.waiting[1:]
		for _, r := range out.records {
			o.accept(r)
		}
		if out.accepted != nil {
			out.accepted()
		}
		b.records, b.size = append(b.records, out.records...), b.size+out.size
		b.done = append(b.done, finished{op, out})
		if out.stored != nil {
			return b // what comes next depends on it
		}
	}
	return b
}

// accept applies a record to the leader's group. Records of other kinds are tracked by the code that created
// them.
func (o *operations) accept(r Record) {
	key, err := decodeKey(r.Key)
	switch {
	case err != nil:
	case key.kind == keyOfKind:
		err = o.groups.kinds.apply(key, r.Value)
	case key.kind >= keyConsumerGroup:
		err = applyConsumer(o.groups.consumer, key, r.Value)
	}
	if err != nil {
		panic("group: cannot apply a record of this coordinator: " + err.Error())
	}
}

// store appends the batch and answers its operations when that is applied. Without records there is nothing to wait for.
func (o *operations) store(groupID string, q *queue, b evaluated) {
	if len(b.records) == 0 {
		o.finish(b)
		return
	}
	q.open = true
	o.journal.append([]string{groupID}, b.records, func() {
		q.open = false
		o.finish(b)
		if o.queues[groupID] == q {
			o.drain(groupID, q)
		}
	}, func(code ErrorCode) {
		q.open = false
		current := o.queues[groupID] == q
		if current {
			o.reload(groupID, code)
		}
		for _, d := range b.done {
			o.giveUp(d.op, code)
		}
		if current {
			o.drain(groupID, q)
		}
	})
}

// finish answers the operations of a batch that is stored.
func (o *operations) finish(b evaluated) {
	for _, d := range b.done {
		switch {
		case d.out.stored != nil && o.groups.elected:
			d.out.stored()
		case d.out.stored != nil:
			o.giveUp(d.op, wire.ErrNotCoordinator)
		case d.op.tag != 0 && d.out.reply != nil:
			o.reply(d.op.tag, d.out.reply)
		}
	}
}

// giveUp ends an operation that comes to nothing.
func (o *operations) giveUp(op operation, code ErrorCode) {
	if r, ok := op.request.(*removeGroup); ok {
		r.done(code)
	}
	if op.tag != 0 {
		o.reply(op.tag, ErrorResponse(op.request, code))
	}
}
