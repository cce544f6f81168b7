package shares

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/access"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/share"
	"millrace/partition"
	"millrace/partition/queue"
	"millrace/partition/remote"
)

const (
	// readAgain is the retry interval of a fetch that got no memory, or fewer bytes than it wants.
	readAgain = 20 * time.Millisecond
	// pausedWait limits a fetch while deliveries are paused, since the client's acknowledgements may be queued behind it.
	pausedWait = 50 * time.Millisecond
	// freeRounds is how many rounds that only archive or delay records or read keys a fetch may make after its deadline.
	freeRounds = 8
)

// fetch is the state of one ShareFetch request.
type fetch struct {
	*request
	session                        *share.Session // the leader task's
	maxRecords, maxBytes, minBytes int64
	exact                          bool
	acknowledges                   bool
	// acksDeferred and acksFailed belong to acknowledgeAndAcquire.
	acksDeferred, acksFailed bool
	// ordered is set once the fetch has met an ordered queue.
	ordered bool
	// prefetches is set if the client may fetch more than it works on. Those of version 1 ask one broker at a time.
	prefetches bool
	// began is when the leader task first saw the fetch. maxDeadline is the client's, and deadline may be earlier.
	began, deadline, maxDeadline host.Instant
	// postponed is set if the fetch is to respond at its deadline, without records.
	postponed bool
	items     []fetchItem
	// code is the error of the whole request.
	code wire.ErrorCode

	// The following fields describe the current round.
	planned, bytes int64
	// fairShare sums up the member's shares of the ordered queues so far.
	fairShare float64
	// turns counts the queues whose turn the fetch has.
	turns int
	// full is set if a longer wait could not add to the response.
	full bool
	// atAllowance is set if the last plan has all that the member may get, so that it must not wait for more bytes.
	atAllowance bool
	// crowded is set if the memory budget was exhausted, or records are being downloaded.
	crowded bool
	// outOfFiles is set if readers hold too many segments open, so that the round reads no more.
	outOfFiles bool
	// undecided is set if a queue was not open yet, or another fetch had its turn.
	undecided bool
}

// fetchItem is one partition of a fetch.
type fetchItem struct {
	share.Partition
	code           wire.ErrorCode
	queue, watched *ledQueue
	// unreadable is set if the records to deliver are missing until the partition is repaired.
	unreadable bool
	// ready counts the records that awaitWork has found, and skipped those that a new queue has started after.
	ready, skipped int64
	// expiring is set if retention may delete a record of the last plan during the chosen lock.
	expiring bool

	turn
	// parts are the batches of the response, and ranges what they refer to.
	parts  []host.Part
	ranges []*partition.Range
	bytes  int64

	take     *take
	acquired []share.Delivery
}

// turn is the state of an item from the pick of a round to its take.
type turn struct {
	// plan is not empty while the fetch has the queue's turn.
	plan    share.Plan
	applied *queue.Queue
	config  share.Config
	clock   wallClock
	read    share.Read
	keys    share.Keys
	// delayed counts the delays in read.
	delayed int
	// readRemote is set if records came from the object store, and loading if some have yet to.
	readRemote bool
	loading    *remote.Loading
	// badExtent is the rest of an extent with an object that is missing, corrupt or archived.
	badExtent share.Span
	// corruptKeys is set if the local records after keys are corrupt or missing.
	corruptKeys bool
}

// take is a delivery in flight.
type take struct {
	queue  *ledQueue
	write  *share.Write
	result *host.Future[takeResult]
}

type takeResult struct {
	code     wire.ErrorCode
	acquired []share.Delivery
}

// outcome is how a round of a fetch has ended.
type outcome uint8

const (
	finished   outcome = iota // the fetch should respond
	nothing                   // there is nothing to deliver
	progressed                // records were archived or delayed, or keys were read, and others may follow
	tooLittle                 // the fetch lacks bytes or memory
)

// run acquires records, and waits for the results of that and of the acknowledgements.
func (f *fetch) run() {
	defer f.unwatch()
	releases := func(p namedPartition) bool {
		return slices.ContainsFunc(p.acks, func(a share.Ack) bool { return a.Type == share.Release })
	}
	if slices.ContainsFunc(f.named, releases) {
		f.awaitAcks() // released records come before new ones
	}
	if f.acknowledges {
		f.deadline = f.Arrived
	}
	for rounds, done := 0, f.maxRecords <= 0 || len(f.items) == 0; !done; rounds++ {
		result := f.round()
		late := f.Now() >= f.deadline
		switch {
		case result == finished || f.Closing():
			done = true
		case f.postponed:
			f.sleepUntil(f.deadline)
			done = true
		case result == progressed:
			done = late && rounds >= freeRounds
		case result == tooLittle:
			done = late && f.crowded
			f.sleepUntil(min(f.deadline, f.Now().Add(readAgain)))
		case f.ordered && slices.ContainsFunc(f.named, func(p namedPartition) bool { return p.result != nil }):
			f.awaitAcks() // they may let the next records of their keys go, which saves a round trip
		case late || f.failed():
			done = true
		case !f.watch():
			f.Blocked(func() { f.Waiter.WaitUntil(f.deadline) })
		}
	}
	f.awaitAcks()
	f.awaitTakes()
}

// failed reports whether errors end the wait: every partition has one, or the client must go to another leader.
func (f *fetch) failed() bool {
	return slices.ContainsFunc(f.items, func(item fetchItem) bool { return item.code == wire.ErrNotLeaderOrFollower }) ||
		!slices.ContainsFunc(f.items, func(item fetchItem) bool { return item.code == wire.ErrNone })
}

func (f *fetch) sleepUntil(deadline host.Instant) {
	defer f.EndWait(f.BeginWait())
	for !f.Closing() && f.Waiter.WaitUntil(deadline) {
	}
}

// watch has the request woken by changes of its queues and their logs. It returns true if it has begun to watch one, whose
// changes since the last round it may have missed.
func (f *fetch) watch() (more bool) {
	for i := range f.items {
		if item := &f.items[i]; item.queue != item.watched {
			item.unwatch(f.Waiter)
			item.watched = item.queue
			if item.queue != nil {
				item.queue.changed.Add(f.Waiter)
				item.queue.at.Log.Watch(f.Waiter)
				more = true
			}
		}
	}
	return more
}

func (f *fetch) unwatch() {
	for i := range f.items {
		f.items[i].unwatch(f.Waiter)
	}
}

func (item *fetchItem) unwatch(w host.Waiter) {
	if q := item.watched; q != nil {
		q.changed.Remove(w)
		q.at.Log.Unwatch(w)
		item.watched = nil
	}
}

// round makes one attempt to acquire records.
func (f *fetch) round() outcome {
	f.planned, f.bytes, f.turns, f.fairShare = 0, 0, 0, 0
	f.full, f.crowded, f.outOfFiles = false, false, false
	ended := false
	f.inLeader(func(l *leader) {
		if ended = f.session.Ended; !ended {
			f.pick(l)
		}
	})
	if ended {
		return finished
	} else if f.turns == 0 {
		return nothing
	}
	for i := range f.items {
		if item := &f.items[i]; !item.plan.Empty() {
			f.read(item)
		}
	}
	result, admitted := f.admit()
	f.inLeader(func(l *leader) { f.take(l, admitted && !f.session.Ended) })
	for i := range f.items {
		if item := &f.items[i]; item.take == nil {
			f.release(item)
		}
	}
	return result
}

// pick plans the deliveries of a round and takes the turns of their queues. It runs in the leader task.
func (f *fetch) pick(l *leader) {
	for i := range f.items {
		item := &f.items[i]
		if item.code != wire.ErrNone || item.unreadable {
			continue
		}
		q, code := l.lead(f.key(item.Partition), false)
		item.queue, item.code = q, fetchError(code)
		if q == nil {
			continue
		}
		if f.sessionless() {
			item.skipped += q.reportSkipped()
		}
		f.undecided = f.undecided || !q.confirmed || q.reading
		if l.paused(q.at.Shard) {
			f.deadline = min(f.deadline, f.Arrived.Add(pausedWait))
		}
		if !q.confirmed {
			item.code = l.confirm(q)
			continue
		}
		if f.full {
			continue
		}
		if q.ordered() {
			f.ordered = true
			f.shortenWait(l, q)
		}
		records, exact := f.allowance(l, q)
		if records <= 0 {
			continue
		}
		plan := l.plan(q, records, exact)
		if plan.Empty() || (plan.Isolated && f.planned > 0) {
			continue
		}
		if plan.Records > 0 && f.planned == 0 && f.postpones(l, q) {
			f.postponed = true
			return
		}
		f.atAllowance = plan.Records >= records
		item.expiring = l.locksBeyondRetention(q, plan, f.times.Lock)
		item.turn, q.reading = turn{plan: plan, applied: q.state.Applied(), config: q.state.Config(), clock: q.clock}, true
		f.turns++
		f.planned += plan.Records
		f.full = plan.Isolated || f.planned >= f.maxRecords
	}
}

// fetchError maps an error of a lookup or a write to one that clients expect in a fetch.
func fetchError(code wire.ErrorCode) wire.ErrorCode {
	switch code {
	case wire.ErrNone, wire.ErrUnknownTopicId, wire.ErrUnknownTopicOrPartition, wire.ErrKafkaStorageError:
		return code
	}
	return wire.ErrNotLeaderOrFollower
}

// admit decides whether what was read is to be taken. ACLs and the quota are checked here, so that a refusal costs no delivery.
func (f *fetch) admit() (result outcome, admitted bool) {
	f.reauthorize()
	switch {
	case f.Closing() || f.code != wire.ErrNone:
		return finished, false
	case f.bytes == 0 && f.crowded:
		return tooLittle, true
	case f.bytes == 0:
		return progressed, true
	case f.bytes < f.minBytes && !f.full && !f.atAllowance && f.Now() < f.deadline:
		return tooLittle, false
	}
	admitted = f.Broker.Quotas.AdmitFetch(f.Request, f.bytes)
	return finished, admitted
}

// reauthorize checks the ACLs again if they have changed since the request arrived.
func (f *fetch) reauthorize() {
	was := f.image
	if f.image = f.Broker.Store.Catalog(); f.Unrestricted() || f.image.Access == was.Access {
		return
	}
	code := f.Authorize(core.OnGroup(access.Read, f.member.Group))
	if !f.acknowledges { // else the response must report their results; the next request is refused
		f.code = code
	}
	for i := range f.items {
		item := &f.items[i]
		if item.code == wire.ErrNone {
			item.code = f.check(item.Partition)
		}
		if item.code != wire.ErrNone || code != wire.ErrNone {
			f.release(item)
			item.read, item.unreadable = share.Read{}, true
		}
	}
}

// take ends the turns of a round, and proposes what was read if it is admitted. It runs in the leader task.
func (f *fetch) take(l *leader, admitted bool) {
	if f.acksDeferred && !f.proposeDeferred(l) {
		admitted = false
	}
	if f.sessionless() {
		l.batchesUntil = l.now.Add(batchesKept)
	}
	load := f.session.Pace.NewLoad()
	delivers := false
	for i := range f.items {
		item := &f.items[i]
		if item.plan.Empty() {
			continue
		}
		q := item.queue
		q.noteDownload(&item.turn, l.now)
		if admitted && !q.ended {
			l.update(q)
			if w := q.state.Take(f.member.ID, &item.plan, &item.read); w != nil {
				w.Load = load
				if f.times.Lock > 0 {
					l.setWall(q)
					q.state.ChooseLock(w, f.times.Lock)
				}
				t := &take{q, w, host.NewFuture[takeResult](l.broker.Host.Tasks)}
				l.store(q, w, func(code wire.ErrorCode, acquired []share.Delivery) { t.result.Set(takeResult{code, acquired}) })
				if w.Delivers() {
					item.take = t
					delivers = true
				}
			}
		}
		if item.config.Ordered {
			l.learn(q, &item.turn)
		}
		item.turn, q.reading = turn{}, false
		l.settle(q)
	}
	if delivers {
		f.session.Fetches++
		f.session.WaitsUntil = 0
	}
}

// awaitTakes waits until the takes are applied. Those that are not, or whose client has gone, are left out of the response.
func (f *fetch) awaitTakes() {
	deadline := f.Now().Add(writeTimeout)
	var abandoned []*take
	for i := range f.items {
		item := &f.items[i]
		if item.take == nil {
			continue
		}
		result, _ := core.Await(f.Request, item.take.result, deadline)
		item.code, item.acquired = fetchError(result.code), result.acquired
		if len(item.acquired) == 0 || f.Closing() || f.acksFailed {
			abandoned, item.take = append(abandoned, item.take), nil
			f.release(item)
		}
	}
	f.abandon(abandoned)
}

// abandon makes the records of takes available again, as if they had not been delivered.
func (r *request) abandon(takes []*take) {
	if len(takes) == 0 {
		return
	}
	r.service.post(func(l *leader) {
		for _, t := range takes {
			l.update(t.queue)
			t.queue.state.Abandon(t.write, l.now)
			l.settle(t.queue)
		}
	})
}
