package shares

import (
	"slices"
	"time"

	"millrace/internal/httpmember"
	"millrace/net/wire"
	"millrace/node/share"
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

// decide applies the rules for a member's kind to its acknowledgements.
func (l *leader) decide(q *ledQueue, member string, acks []share.Ack, repeated bool) (*share.Write, wire.ErrorCode) {
	if httpmember.Is(member) {
		return q.state.AcknowledgeSessionless(member, acks, l.now)
	}
	return q.state.Acknowledge(member, acks, repeated, l.now)
}

// runSessionless is run for a fetch without a session.
func (f *fetch) runSessionless() {
	defer f.unwatch()
	f.awaitAcks()
	if f.maxRecords <= 0 {
		f.awaitWork()
		return
	}
	f.acquireAvailable()
	f.awaitTakes()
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
		ready := slices.ContainsFunc(f.items, func(item fetchItem) bool { return item.ready })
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
			item.ready = l.hasWork(q)
		default:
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
