package reassign

import (
	"slices"
	"time"

	"millrace/internal/base/ordered"
	locks "millrace/internal/base/tasks"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
)

const (
	// movePause is the longest that a mover waits after a pass without progress.
	movePause = 50 * time.Millisecond
	// maxIncoming limits the partitions that are being copied into one shard at a time.
	maxIncoming = 256
	// catchUpEvery is how often the source's log start is checked while partitions are being copied.
	catchUpEvery = 500 * time.Millisecond
)

// mover moves partitions into one shard that this node leads, and removes those that have left it. Every step derives
// from the catalog and the shard's replicated state, so a new leader can resume at any point.
type mover struct {
	*Manager
	to    *shard.Shard
	term  uint64
	ended *host.Future[struct{}]
	// nextStart is the earliest time at which more rate-limited moves may start.
	nextStart host.Instant
	// seen are all moves in the last image examined, and inbound those of them whose destination is this shard.
	seen, inbound moves
	queues        *moveQueues // the inbound moves, grouped for scheduling
	// copies has the progress of the inbound moves. It is read by key only.
	copies map[catalog.Numbered]*incomingCopy
	turn   tailTurn
	quorum quorumCheck
	// chunks limits the chunks of state in flight.
	chunks *locks.Semaphore
	// lastReclaim is when strays were last reported to the catalog.
	lastReclaim host.Instant
	strayWait   StrayWait
}

// run executes steps until none is left or this node loses the shard's leadership.
func (m *mover) run() {
	defer m.ended.Set(struct{}{})
	defer m.endTurn()
	m.chunks = locks.NewSemaphore(m.Host.Tasks, maxStateChunks)
	w := m.Host.Tasks.NewWaiter()
	m.Tasks.Stopping().Watch(w)
	defer m.Tasks.Stopping().Unwatch(w)
	m.Changes.Add(w)
	defer m.Changes.Remove(w)
	m.Node.WatchCatalog(w)
	defer m.Node.UnwatchCatalog(w)
	for m.leads() {
		image := m.Node.Catalog()
		all := m.steps(image)
		if len(all) == 0 {
			return
		}
		switch {
		case m.pass(image, all):
		case m.inbound.Len() > MaxUnpacedMoves:
			// With this many moves the waiter is woken constantly, so sleep instead of spinning.
			m.Host.Clock.Sleep(m.pause())
		default:
			w.WaitUntil(m.Host.Clock.Now().Add(m.pause()))
		}
	}
}

// leads reports whether this node is running and still leads the shard in the term in which the mover started.
func (m *mover) leads() bool {
	term, led := m.led.Load().Get(ordered.Int(m.to.ID()))
	status := m.to.Status()
	return !m.Tasks.StoppedOrFailed() && led && term == m.term && status.Serving && status.Term == m.term
}

// pass attempts each step once, and reports whether any made progress.
func (m *mover) pass(image *catalog.Image, all []moveStep) bool {
	defer m.endTurn()
	m.attachCopies(all)
	progressed := false
	var pending []*shard.Pending
	var copying, finishing, opening, strays []moveStep
	var redecide catalog.DecideMoves
	var restart catalog.RestartMoves
	for _, e := range all {
		id := partitionOf(e.id)
		switch e.action {
		case recovery.ActionCopy:
			copying = append(copying, e)
		case recovery.ActionFinish:
			finishing = append(finishing, e)
		case recovery.ActionRedecide:
			// Choose Epoch so that the catalog arrives at the epoch base that the partition already uses.
			redecide.Decisions = append(redecide.Decisions, catalog.Decision{
				ID: e.id, Number: e.move.Number,
				Epoch: e.place.LeaderEpoch(0) - catalog.EpochStride,
			})
		case recovery.ActionRestart:
			restart.Moves = append(restart.Moves, catalog.Numbered{ID: e.id, Number: e.move.Number})
		case recovery.ActionReclaim:
			strays = append(strays, e)
		case recovery.ActionRelease:
			if m.awaitsStray(image, e) {
				continue
			}
			pending = append(pending, m.to.Release(id, e.place.Number))
		case recovery.ActionLeave:
			pending = append(pending, m.to.Leave(id, e.place.Number))
		case recovery.ActionDrop:
			pending = append(pending, m.to.Drop(id))
		case recovery.ActionOpen:
			opening = append(opening, e)
		}
	}
	progressed = m.await(pending) && len(pending) > 0
	progressed = (len(redecide.Decisions) > 0 && m.change(redecide)) || progressed
	progressed = (len(restart.Moves) > 0 && m.change(restart)) || progressed
	progressed = m.reclaim(image, strays) || progressed
	progressed = m.settle(opening) || progressed
	progressed = m.finish(finishing) || progressed
	return m.bringIn(image, copying) || progressed
}

// await waits for proposals to the shard, and reports whether all succeeded in time.
func (m *mover) await(pending []*shard.Pending) bool {
	deadline, good := m.Peers.Deadline(moveEntryTimeout), true
	for _, p := range pending {
		r, ok := background.AwaitUntil(m.Tasks, p, deadline)
		good = good && ok && r.Error == wire.ErrNone
	}
	return good
}

// finish ends, in the catalog, the moves whose added replicas are complete. It does not wait for brokers that were also
// in the old assignment.
func (m *mover) finish(all []moveStep) bool {
	var done []catalog.Numbered
	for some := range slices.Chunk(all, maxMoveQueries) {
		have := m.askProgress(some, false)
		for i, e := range some {
			if have[i].addedComplete(e.move) {
				done = append(done, catalog.Numbered{ID: e.id, Number: e.move.Number})
			}
		}
	}
	return len(done) > 0 && m.change(catalog.FinishMoves{Done: done})
}

func (m *mover) change(c catalog.Command) bool {
	return m.Node.Change(c, m.Peers.Deadline(CallTimeout)).Error == wire.ErrNone
}
