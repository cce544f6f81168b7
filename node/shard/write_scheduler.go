package shard

import (
	"time"

	"millrace/node/host"
)

// While the disk's bandwidth is saturated, requests wait in their shard's backlog instead of in the disk's queue. There
// they form runs of one partition that are long enough to be staged (decision 26). The shards of a node then propose
// together, in rounds: a connection's responses are ordered, so a producer sends more only when all shards have answered.

const (
	// A round starts when no request has arrived for gatherStep, or after maxGatherSteps of them.
	gatherStep     = time.Millisecond
	maxGatherSteps = 5
	// A round ends when its entries are applied, or after maxRound, so that a shard with slow or unreachable followers
	// does not stop the others.
	maxRound = 25 * time.Millisecond
)

// WriteScheduler starts the rounds of a node's shards. Its task runs only while shards wait for one.
type WriteScheduler struct {
	host    host.Host
	waiting *host.Queue[*Shard]
	// unserved counts the shards that wait or are in the current round. The one that raises it from 0 starts the task.
	unserved *host.Counter
	// arrivals changes whenever the backlog of a waiting shard grows.
	arrivals *host.Counter
}

// NewWriteScheduler returns a scheduler for the shards that share a disk.
func NewWriteScheduler(h host.Host) *WriteScheduler {
	return &WriteScheduler{
		host: h, waiting: host.NewQueue[*Shard](h.Tasks, 1, nil),
		unserved: host.NewCounter(h.Tasks), arrivals: host.NewCounter(h.Tasks),
	}
}

// join adds a shard to the next round, which arrives as a roundEvent.
func (w *WriteScheduler) join(s *Shard) {
	first := w.unserved.Add(1) == 1 // before Post, so that the count never falls below the queue's length
	w.waiting.Post(s)
	if first {
		w.host.Tasks.Go("write scheduler", w.run)
	}
}

func (w *WriteScheduler) run() {
	var shards []*Shard
	var applied []*host.Future[struct{}]
	for {
		w.gather()
		shards, _ = w.waiting.Drain(shards[:0])
		applied = applied[:0]
		for _, s := range shards {
			if done := host.NewFuture[struct{}](w.host.Tasks); s.inbox.Post(roundEvent{done}) {
				applied = append(applied, done)
			}
		}
		deadline := w.host.Clock.Now().Add(maxRound)
		for _, done := range applied {
			done.GetUntil(deadline)
		}
		if w.unserved.Add(-int64(len(shards))) == 0 {
			return
		}
	}
}

// gather waits for the requests that producers send after the responses of the previous round.
func (w *WriteScheduler) gather() {
	for range maxGatherSteps {
		before := w.arrivals.Load()
		w.host.Clock.Sleep(gatherStep)
		if w.arrivals.Load() == before {
			return
		}
	}
}

// roundState is a replica's part in the rounds.
type roundState struct {
	// joined is set while the replica waits for a round, and started from the roundEvent until it has proposed.
	joined, started bool
	// backlog is the length of the backlog at the last call of awaitsRound.
	backlog int
	// done, if not nil, must be set when the entries up to last are applied. last is 0 during the round's first turn.
	done *host.Future[struct{}]
	last uint64
}

// roundEvent lets a replica propose its backlog.
type roundEvent struct{ done *host.Future[struct{}] }

func (e roundEvent) handle(r *replica) {
	late := r.round.done != nil
	r.round = roundState{started: true, done: e.done}
	if late { // the previous round timed out on this shard, so do not let the others wait for it again
		e.done.Set(struct{}{})
	}
}

// awaitsRound reports whether the backlog must wait for the next round, and joins that if necessary. A backlog that
// gains nothing from growing does not wait.
func (r *replica) awaitsRound() bool {
	x := &r.round
	if x.started || r.admitter.backlogLarge() {
		x.started = false
		return false
	}
	if n := len(r.admitter.backlog); n != x.backlog {
		x.backlog = n
		r.o.Scheduler.arrivals.Add(1)
	}
	if !x.joined {
		x.joined = true
		r.o.Scheduler.join(r.Shard)
	}
	return true
}

// advanceRound runs at the end of a turn, and tells the scheduler when the round's entries are applied.
func (r *replica) advanceRound() {
	x := &r.round
	if x.done == nil {
		return
	}
	if x.last == 0 {
		x.last = r.window.last()
	}
	if r.applied >= x.last || !r.serving {
		x.done.Set(struct{}{})
		x.done, x.started = nil, false
	}
}
