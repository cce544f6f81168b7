// Package readindex confirms that a node's metadata is current. After a [Read] is confirmed, the local image has
// everything that was committed before the read began.
//
// A read has no timeout of its own, since no round trip is known to be too long. It repeats its Raft read index if that
// fails or takes long, and the first one stays valid. A caller that gives up has learned nothing.
package readindex

import (
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
)

// The pauses between requests double. A retired replica fails every request at once, and one without a controller
// keeps them all.
const (
	minFailedPause     = 50 * time.Millisecond
	maxFailedPause     = 5 * time.Second
	minUnansweredPause = time.Second
	maxUnansweredPause = time.Minute
	maxDoublings       = 10
)

// Source is the replica of the metadata.
type Source interface {
	PostReadIndex() *shard.Pending
}

// Read is one confirmation. It belongs to one task.
type Read struct {
	source Source
	clock  host.Clock
	waiter host.Waiter
	// oldest and latest are the unanswered requests that count. Either may be nil.
	oldest, latest *shard.Pending
	requestedAt    host.Instant
	repetitions    int
	confirmed      bool
}

// Begin starts a read without blocking. w, if not nil, is woken by each response.
func Begin(source Source, clock host.Clock, w host.Waiter) *Read {
	r := &Read{source: source, clock: clock, waiter: w}
	r.request()
	return r
}

func (r *Read) request() {
	r.latest, r.requestedAt = r.source.PostReadIndex(), r.clock.Now()
	if r.oldest == nil {
		r.oldest = r.latest
	}
	if r.waiter != nil {
		r.latest.Watch(r.waiter)
	}
}

// Confirmed reports whether an image that is loaded after this call is current. It repeats the request when that is due,
// so the caller must poll it.
func (r *Read) Confirmed() bool {
	r.oldest, r.latest = r.poll(r.oldest), r.poll(r.latest)
	if !r.confirmed && r.clock.Now() >= r.due() {
		r.repetitions = min(r.repetitions+1, maxDoublings)
		r.request()
	}
	return r.confirmed
}

// poll takes the response to a request, and returns the request if it has none yet.
func (r *Read) poll(request *shard.Pending) *shard.Pending {
	if request == nil {
		return nil
	}
	result, answered := request.Try()
	if !answered {
		return request
	}
	r.confirmed = r.confirmed || result.Error == wire.ErrNone
	return nil
}

// due returns the time of the next request.
func (r *Read) due() host.Instant {
	if r.latest == nil {
		return r.requestedAt.Add(min(minFailedPause<<r.repetitions, maxFailedPause))
	}
	return r.requestedAt.Add(min(minUnansweredPause<<r.repetitions, maxUnansweredPause))
}

// Await begins a read, and waits for it. It returns false at the deadline, or if the node stops or fails.
func Await(source Source, h host.Host, tasks *background.Tasks, deadline host.Instant) bool {
	w := h.Tasks.NewWaiter()
	defer tasks.Watch(w)()
	r := Begin(source, h.Clock, w)
	for !r.Confirmed() {
		if tasks.StoppedOrFailed() || h.Clock.Now() >= deadline {
			return false
		}
		w.WaitUntil(min(deadline, r.due()))
	}
	return true
}
