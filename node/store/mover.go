package store

import (
	"slices"
	"time"

	"millrace/internal/limits"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// movePause is the longest that a mover waits after a pass without progress.
	movePause = 50 * time.Millisecond
	// maxIncoming limits the partitions that are being copied into one shard at a time.
	maxIncoming = 256
	// unlimitedRounds makes mover.copy read the entire tail of a sealed partition.
	unlimitedRounds = 1 << 30
	// After the seal, a mover checks up to maxArrivalPolls times, every arrivalPoll, whether a majority of the
	// destination has all records.
	maxArrivalPolls = 10
	arrivalPoll     = 2 * time.Millisecond
	// catchUpEvery is how often the source's log start is checked while partitions are being copied.
	catchUpEvery = 500 * time.Millisecond
)

// mover moves partitions into one shard that this node leads, and removes those that have left it. Every step derives
// from the catalog and the shard's replicated state, so a new leader can resume at any point.
type mover struct {
	set   *Set
	led   *host.Snapshot[leaderTerms]
	to    *shard.Shard
	term  uint64
	ended *host.Future[struct{}]
	// nextStart is the earliest time at which more rate-limited moves may start.
	nextStart host.Instant
	// seen are all moves in the last image examined, and inbound those of them whose destination is this shard.
	seen, inbound moves
	queues        *moveQueues // the inbound moves, grouped for scheduling
	// lastCatchUp is when the log starts of incoming partitions were last compared with the source's.
	lastCatchUp host.Instant
	// lastReclaim is when strays were last reported to the catalog.
	lastReclaim host.Instant
	strayWait   strayWait
}

// run executes steps until none is left or this node loses the shard's leadership.
func (m *mover) run() {
	defer m.ended.Set(struct{}{})
	w := m.set.host.Tasks.NewWaiter()
	m.set.stopping.Watch(w)
	defer m.set.stopping.Unwatch(w)
	m.set.changes.Add(w)
	defer m.set.changes.Remove(w)
	m.set.WatchCatalog(w)
	defer m.set.UnwatchCatalog(w)
	for m.leads() {
		image := m.set.Catalog()
		all := m.steps(image)
		if len(all) == 0 {
			return
		}
		switch {
		case m.pass(image, all):
		case m.inbound.Len() > maxUnpacedMoves:
			// With this many moves the waiter is woken constantly, so sleep instead of spinning.
			m.set.host.Clock.Sleep(m.pause())
		default:
			w.WaitUntil(m.set.host.Clock.Now().Add(m.pause()))
		}
	}
}

// leads reports whether this node is running and still leads the shard in the term in which the mover started.
func (m *mover) leads() bool {
	term, led := m.led.Load().Get(ordered.Int(m.to.ID()))
	status := m.to.Status()
	return !m.set.stoppedOrFailed() && led && term == m.term && status.Serving && status.Term == m.term
}

// pass attempts each step once, and reports whether any made progress.
func (m *mover) pass(image *catalog.Image, all []moveStep) bool {
	progressed := false
	var pending []*shard.Pending
	var copying, finishing, opening, strays []moveStep
	var redecide catalog.DecideMoves
	var restart catalog.RestartMoves
	for _, e := range all {
		id := partitionOf(e.id)
		switch e.action {
		case actionCopy:
			copying = append(copying, e)
		case actionFinish:
			finishing = append(finishing, e)
		case actionRedecide:
			// Choose Epoch so that the catalog arrives at the epoch base that the partition already uses.
			redecide.Decisions = append(redecide.Decisions, catalog.Decision{
				Numbered: catalog.Numbered{ID: e.id, Number: e.move.Number},
				Epoch:    e.place.LeaderEpoch(0) - catalog.EpochStride,
			})
		case actionRestart:
			restart.Moves = append(restart.Moves, catalog.Numbered{ID: e.id, Number: e.move.Number})
		case actionReclaim:
			strays = append(strays, e)
		case actionRelease:
			if m.awaitsStray(image, e) {
				continue
			}
			pending = append(pending, m.to.Release(id, e.place.Number))
		case actionLeave:
			pending = append(pending, m.to.Leave(id, e.place.Number))
		case actionDrop:
			pending = append(pending, m.to.Drop(id))
		case actionOpen:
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
	deadline, good := m.set.host.Clock.Now().Add(moveEntryTimeout), true
	for _, p := range pending {
		r, ok := awaitUntil(m.set.tasks, p, deadline)
		good = good && ok && r.Error == wire.ErrNone
	}
	return good
}

// finish ends, in the catalog, the moves whose added replicas are complete. It does not wait for brokers that were also
// in the old assignment.
func (m *mover) finish(all []moveStep) bool {
	var done []catalog.Numbered
	for some := range slices.Chunk(all, maxMoveQueries) {
		have := m.askProgress(some)
		for i, e := range some {
			if have[i].addedComplete(e.move) {
				done = append(done, catalog.Numbered{ID: e.id, Number: e.move.Number})
			}
		}
	}
	return len(done) > 0 && m.change(catalog.FinishMoves{Done: done})
}

func (m *mover) change(c catalog.Command) bool {
	return m.set.Change(c, m.set.host.Clock.Now().Add(moveCallTimeout)).Error == wire.ErrNone
}

// replicaProgress is the state of one partition on each member of the destination shard. All slices are indexed like
// members.
type replicaProgress struct {
	members []shard.Member
	// responded marks the members that responded, complete those whose log has no holes, and arrived the complete ones
	// that have also applied the final manifest.
	responded, complete, arrived []bool
	// lost marks the members whose directory was declared lost.
	lost []bool
}

// addedComplete reports whether all brokers that the move adds have complete copies. It ignores lost directories, which
// can never complete; another move replaces them.
func (c replicaProgress) addedComplete(move *catalog.Move) bool {
	for i, m := range c.members {
		if !c.complete[i] && !c.lost[i] && !slices.Contains(move.Was, m.Node) {
			return false
		}
	}
	return true
}

// enough reports whether a move can take its next step. With arrived, the partition must have arrived on a majority.
// Without, a majority and every member that responded must be complete.
func (c replicaProgress) enough(arrived bool) bool {
	n := 0
	for i := range c.members {
		switch {
		case arrived && c.arrived[i], !arrived && c.complete[i]:
			n++
		case c.responded[i] && !arrived:
			return false
		}
	}
	return n > len(c.members)/2
}

// askProgress asks the reachable members of the destination shard for the state of the given partitions.
func (m *mover) askProgress(all []moveStep) []replicaProgress {
	members := m.to.Members()
	lost := make([]bool, len(members))
	out := make([]replicaProgress, len(all))
	sources := make([]moveQuery, len(all))
	for i, e := range all {
		out[i] = replicaProgress{
			members, make([]bool, len(members)), make([]bool, len(members)), make([]bool, len(members)), lost,
		}
		number := e.move.Number
		if e.action == actionFinish {
			// A stray that was reclaimed into its own shard still has the number of the lost move.
			number = e.place.Number
		}
		sources[i] = moveQuery{Numbered: catalog.Numbered{ID: e.id, Number: number}}
	}
	request := encodeMoveQueries(m.to.ID(), sources)
	image := m.set.Catalog()
	for at, member := range members {
		_, lost[at] = image.Gone.Get(member.Directory)
		if lost[at] || !m.set.Alive(member.Node) {
			continue
		}
		response, err := m.set.callAny(member.Node, callProgress, request, m.set.host.Clock.Now().Add(moveCallTimeout))
		if err != nil {
			continue
		}
		if b := response.Bytes(); len(b) == 2*len(all) {
			for i := range all {
				stage, whole := shard.Stage(b[2*i]), b[2*i+1] == 1
				out[i].responded[at], out[i].complete[at] = true, whole
				out[i].arrived[at] = whole && (stage == shard.Arrived || stage == shard.Open)
			}
		}
		response.Release()
	}
	return out
}

// askSource fetches the manifests of partitions from their source shard. With seal, the source first stops accepting
// writes to them.
func (m *mover) askSource(from uint64, all []moveStep, seal bool) ([]shard.Seal, bool) {
	node, known := m.set.sourceNode(from)
	if !known {
		return nil, false
	}
	sources := make([]moveQuery, len(all))
	for i, e := range all {
		sources[i] = moveQuery{catalog.Numbered{ID: e.id, Number: e.move.Number}, seal}
	}
	response, err := m.set.callAny(node, callSource, encodeMoveQueries(from, sources),
		m.set.host.Clock.Now().Add(moveCallTimeout))
	if err != nil {
		return nil, false
	}
	defer response.Release()
	seals, err := decodeSeals(response.Bytes(), len(all))
	if err != nil {
		m.set.host.Log.Warn("cannot decode the reassignment response of the source shard", "shard", from, "error", err)
		return nil, false
	}
	// Copy the producer state, which points into the response buffer that is released on return.
	for i := range seals {
		seals[i].Manifest.Producers = append([]byte(nil), seals[i].Manifest.Producers...)
		t := all[i].move.Truncation
		if t != nil && seals[i].Stage != shard.Open && seals[i].Manifest.Truncate(truncationOf(t)) != nil {
			return nil, false
		}
	}
	return seals, true
}

func truncationOf(t *catalog.Truncation) partition.Truncation {
	out := partition.Truncation{End: t.End}
	for _, o := range t.Open {
		out.Open = append(out.Open, partition.ProducerState{ID: o.ProducerID, Epoch: o.Epoch, TransactionStart: o.First})
	}
	return out
}

// tail reads a moving partition's batches from the source shard, starting at offset. The caller must release the
// buffer.
func (m *mover) tail(from uint64, e moveStep, offset int64) (*host.Buffer, []byte, error) {
	node, known := m.set.sourceNode(from)
	if !known {
		return nil, nil, errNotReady
	}
	w := segmentRequest{
		shard: from, id: partitionOf(e.id), generation: int64(e.move.Number), offset: offset,
		bytes: int64(limits.TailBytes.On(m.set.host)),
	}
	b, err := m.set.callAny(node, callTail, w.encode(), m.set.host.Clock.Now().Add(moveCallTimeout))
	if err != nil {
		return nil, nil, err
	}
	m.set.countFetched(w.id, node, len(b.Bytes()))
	batches, err := readFillResponse(b.Bytes())
	if err != nil {
		b.Release()
		return nil, nil, err
	}
	return b, batches, nil
}

// prepare proposes the source's manifests to the destination shard, which creates or updates the partitions. last marks
// them as final. It reports whether any was proposed and all were applied.
func (m *mover) prepare(all []moveStep, seals []shard.Seal, last bool) bool {
	var pending []*shard.Pending
	for i := range all {
		if stage := seals[i].Stage; stage == shard.Sealed || (stage == shard.Expected && !last) {
			pending = append(pending, m.to.Prepare(&seals[i].Manifest, all[i].move.Number, last))
		}
	}
	return len(pending) > 0 && m.await(pending)
}

// end returns a partition's log end offset in the destination shard, or 0 if it is absent.
func (m *mover) end(id partition.ID) int64 {
	if place, ok := m.to.Held(id); ok {
		return place.Log.View().End
	}
	return 0
}
