package shares

import (
	"slices"
	"time"

	"millrace/internal/api/httpmember"
	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/share"
)

// Requests without a share session serve queues over HTTP (decision 70). Their member ID is from package httpmember.
// Each names all its partitions, and its locks end only with an acknowledgement or at their deadline. Waiting and
// locking are separate requests, so that the HTTP server can wait at several leaders and then acquire from one.

const (
	// sessionlessEpoch replaces the epoch of such a request. It neither opens nor closes a session.
	sessionlessEpoch = 1
	// turnAgain is how often a fetch looks at a queue whose turn another fetch had. The end of a turn wakes it only if
	// records are left.
	turnAgain = 2 * time.Millisecond
	// maxReady limits the ready records that a wait counts in a partition.
	maxReady = 256
)

func (r *request) sessionless() bool { return httpmember.Is(r.member.ID) }

// continueSession advances the member's session. A request without one gets a session that lasts for that request.
func (r *request) continueSession(l *leader) (*share.Session, wire.ErrorCode) {
	if !r.sessionless() {
		return l.sessions.Continue(r.member, r.Principal.User(), r.epoch)
	}
	session := &share.Session{Member: r.member}
	for _, p := range r.named {
		session.Partitions = append(session.Partitions, p.Partition)
	}
	return session, wire.ErrNone
}

// decide applies the rules for a member's kind to its acknowledgements. lock is that of an ackResult.
func (l *leader) decide(q *ledQueue, call *acknowledgeCall) (w *share.Write, lock time.Duration, code wire.ErrorCode) {
	member := string(call.Member)
	if !httpmember.Is(member) {
		w, code = q.state.Acknowledge(member, call.Acks, call.Repeated, l.now)
		return w, 0, code
	}
	if l.losesJob(q, call) {
		return nil, 0, wire.ErrPolicyViolation
	}
	l.setWall(q)
	w, code = q.state.AcknowledgeSessionless(member, call.Acks, call.Times, l.now)
	return w, q.state.RenewalLock(call.Acks, call.Times), code
}

// refuseStale reports what has become of the jobs of a stale receipt. It confirms the leadership first, since a deposed
// leader does not know.
func (l *leader) refuseStale(q *ledQueue, acks []share.Ack, result *host.Future[ackResult]) {
	l.track(q, q.at.Shard.ReadIndex(), func(code wire.ErrorCode) {
		at, found := l.broker.Cluster.Lookup(q.key.Topic, q.key.Partition)
		refusal := ackResult{Code: wire.ErrInvalidRecordState}
		switch {
		case code != wire.ErrNone || found != wire.ErrNone || !q.ledAt(at):
			refusal.Code = wire.ErrNotLeaderOrFollower
		case q.state.Applied() == nil:
		case q.state.Finished(acks):
			refusal.State = httpmember.JobFinished
		default:
			refusal.State = httpmember.JobUnfinished
		}
		result.Set(refusal)
	})
}

// runSessionless is run for a fetch without a session.
func (f *fetch) runSessionless() {
	defer f.unwatch()
	if f.holder != "" {
		f.acknowledgeAndAcquire()
		return
	}
	f.awaitAcks()
	if f.maxRecords <= 0 {
		f.awaitWork()
		return
	}
	f.acquireAvailable()
	f.awaitTakes()
}

// acknowledgeAndAcquire serves a fetch with the acknowledgements of an earlier delivery. They are proposed together
// with the take of the first round, so that both usually share one replicated write.
func (f *fetch) acknowledgeAndAcquire() {
	f.acksDeferred = true
	result := f.round()
	if f.acksDeferred {
		f.inLeader(func(l *leader) { f.proposeDeferred(l) })
	}
	f.awaitAcks()
	f.acksFailed = slices.ContainsFunc(f.named, func(p namedPartition) bool { return p.ackCode != wire.ErrNone })
	taken := slices.ContainsFunc(f.items, func(item fetchItem) bool { return item.take != nil })
	if result != finished && !taken && !f.acksFailed {
		f.acquireAvailable() // the next record of an acknowledged key is ready only now
	}
	f.awaitTakes()
}

// proposeDeferred proposes the acknowledgements that have waited for a take, and reports whether they may succeed.
func (f *fetch) proposeDeferred(l *leader) bool {
	f.acksDeferred = false
	all := true
	for i := range f.named {
		p := &f.named[i]
		valid := p.ackCode == wire.ErrNone
		if len(p.acks) > 0 {
			p.result, valid = l.acknowledge(f.callFor(p))
		}
		all = all && valid
	}
	return all
}

// awaitWork waits until a queue has records to deliver or keys to read, and locks nothing. The response lists the
// partitions that are ready.
func (f *fetch) awaitWork() {
	var joined []*ledQueue
	defer f.service.post(func(l *leader) {
		for _, q := range joined {
			q.receivers.Leave(l.now)
		}
	})
	for {
		f.inLeader(func(l *leader) {
			f.survey(l)
			if joined == nil {
				joined = f.joinReceivers()
			}
		})
		ready := slices.ContainsFunc(f.items, func(item fetchItem) bool { return item.ready > 0 })
		if ready || f.failed() || f.Closing() || f.Now() >= f.deadline {
			return
		}
		if !f.watch() {
			f.Blocked(func() { f.Waiter.WaitUntil(f.deadline) })
		}
	}
}

// joinReceivers counts the request as a worker of its queues, and returns them. It runs in the leader task.
func (f *fetch) joinReceivers() (joined []*ledQueue) {
	for i := range f.items {
		if q := f.items[i].queue; q != nil {
			q.receivers.Join()
			joined = append(joined, q)
		}
	}
	return joined
}

// survey marks the items that are ready, and opens their queues as a fetch would. It runs in the leader task.
func (f *fetch) survey(l *leader) {
	for i := range f.items {
		item := &f.items[i]
		if item.code != wire.ErrNone {
			continue
		}
		q, code := l.lead(f.key(item.Partition), false)
		item.queue, item.code = q, fetchError(code)
		switch {
		case q == nil:
		case q.confirmed:
			item.ready = 0
			if plan := l.plan(q, maxReady, true); !plan.Empty() {
				item.ready = max(plan.Records, 1) // keys that are not read yet need one fetch
			}
		default:
			q.overHTTP = true
			item.code = l.confirm(q)
		}
	}
}

// acquireAvailable acquires the records that are available now. It waits only for a queue that is being opened or read,
// since an empty response would suggest that it has no records.
func (f *fetch) acquireAvailable() {
	for {
		f.undecided = false
		result := f.round()
		switch {
		case result == finished || f.Closing() || f.Now() >= f.deadline:
			return
		case result == progressed:
		case result == tooLittle:
			f.sleepUntil(f.Now().Add(readAgain))
		case !f.undecided || f.failed():
			return
		case !f.watch():
			f.Blocked(func() { f.Waiter.WaitUntil(f.Now().Add(turnAgain)) })
		}
	}
}
