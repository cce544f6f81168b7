package shard

import (
	"time"

	"millrace/node/host"
)

// While a volume is short of bytes, small batches wait in their shard's backlog instead of in the volume's queue. There
// they form runs of one partition that are long enough to be staged (decision 26). The shards of a node then propose
// together, in rounds: a connection's responses are ordered, so a producer sends more only when all shards have answered.

const (
	// minRound is the time that the writes of a round get to reach the volume, and the least pause of the scheduler.
	minRound = 500 * time.Microsecond
	// maxRound limits the wait for a round, so that a stalled volume holds no request back.
	maxRound = 150 * time.Millisecond
)

// WriteScheduler starts the rounds of a node's shards. Its task runs only while shards wait for one.
type WriteScheduler struct {
	host    host.Host
	waiting *host.Queue[*Shard]
	// unserved counts the shards that wait or are in the current round. The one that raises it from 0 starts the task.
	unserved *host.Counter
}

// NewWriteScheduler returns a scheduler for the shards that share a disk.
func NewWriteScheduler(h host.Host) *WriteScheduler {
	return &WriteScheduler{host: h, waiting: host.NewQueue[*Shard](h.Tasks, 1, nil), unserved: host.NewCounter(h.Tasks)}
}

// join adds a shard to the next round, which arrives as a roundEvent. busyFor is wal.Log.BusyFor.
func (w *WriteScheduler) join(s *Shard, busyFor func() time.Duration) {
	first := w.unserved.Add(1) == 1 // before Post, so that the count never falls below the queue's length
	w.waiting.Post(s)
	if first {
		w.host.Tasks.Go("write scheduler", func() { w.run(busyFor) })
	}
}

// run starts a round whenever the volume is about to become idle.
func (w *WriteScheduler) run(busyFor func() time.Duration) {
	clock := w.host.Clock
	var shards []*Shard
	for {
		deadline := clock.Now().Add(maxRound)
		for busy := busyFor(); busy > 0 && clock.Now() < deadline; busy = busyFor() {
			clock.Sleep(max(min(busy, deadline.Sub(clock.Now())), minRound))
		}
		shards, _ = w.waiting.Drain(shards[:0])
		for _, s := range shards {
			s.inbox.Post(roundEvent{})
		}
		clock.Sleep(minRound)
		if w.unserved.Add(-int64(len(shards))) == 0 {
			return
		}
	}
}

// roundState is a replica's part in the rounds.
type roundState uint8

const (
	outsideRound roundState = iota
	awaitingRound
	// inRound lasts from the roundEvent until the replica has proposed.
	inRound
)

// roundEvent lets a replica propose its backlog.
type roundEvent struct{}

func (roundEvent) handle(r *replica) {
	r.round = outsideRound
	if r.admitter.Waiting() > 0 {
		r.round = inRound
	}
}

// awaitsRound reports whether the backlog must wait for the next round, and joins that if necessary.
func (r *replica) awaitsRound() bool {
	switch {
	case r.round == inRound:
		r.round = outsideRound
		return false
	case !r.admitter.RunsCanGrow():
		return false
	case r.round == outsideRound:
		r.round = awaitingRound
		r.o.Scheduler.join(r.Shard, r.wal.BusyFor)
	}
	return true
}
