package store

import (
	"slices"
	"time"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
	"millrace/partition"
)

const (
	// movePause is how long a mover waits when nothing could be done, unless something happens.
	movePause = 50 * time.Millisecond
	// mostIncoming bounds the partitions that are filled for one shard at a time.
	mostIncoming = 256
	// mostCopied is how often the tail of a partition is followed before it is sealed all the same.
	mostCopied = 64
	// nearEnd is how many offsets may be missing when a partition is sealed.
	nearEnd = 256
	// After the seal it is looked so often, at such intervals, whether a majority has everything.
	mostLooks = 10
	lookAgain = 2 * time.Millisecond
	// catchUpEvery is how often log starts are compared while partitions are being filled.
	catchUpEvery = 500 * time.Millisecond
)

// mover brings partitions into a shard that is led from here, and lets go of what has left it. Every step follows from the
// catalog and from what the shard has, so whoever leads goes on.
type mover struct {
	set   *Set
	led   *host.Snapshot[terms]
	to    *shard.Shard
	term  uint64
	ended *host.Future[struct{}]
	// turn is when the next paced moves may begin.
	turn host.Instant
	// coming are those of the moves seen last that go to the shard.
	seen, coming moves
	queues       *queues // of coming
	// caughtUp is when the log starts of incoming partitions were last compared.
	caughtUp host.Instant
	// reclaimed is when strays were last reported, together since when all brokers are here.
	reclaimed, together host.Instant
}

// run is the task. It ends when nothing is to be done, or when the shard is led from elsewhere.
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
		all := m.duties(image)
		if len(all) == 0 {
			return
		}
		switch {
		case m.pass(image, all):
		case m.coming.Len() > manyMoves: // something happens all the time
			m.set.host.Clock.Sleep(m.pause())
		default:
			w.WaitUntil(m.set.host.Clock.Now().Add(m.pause()))
		}
	}
}

// leads says that nothing has changed since the mover was started.
func (m *mover) leads() bool {
	term, led := m.led.Load().Get(ordered.Int(m.to.ID()))
	status := m.to.Status()
	return !m.set.over() && led && term == m.term && status.Serving && status.Term == m.term
}

// pass does what can be done now, and returns whether that was anything.
func (m *mover) pass(image *catalog.Image, all []moveStep) bool {
	did := false
	var pending []*shard.Pending
	var carried, settled, given, strays []moveStep
	var again catalog.DecideMoves
	for _, e := range all {
		id := partitionOf(e.id)
		switch e.duty {
		case carry:
			carried = append(carried, e)
		case finish:
			settled = append(settled, e)
		case affirm: // so that the leader epochs stay as they are
			again.Decisions = append(again.Decisions, catalog.Decision{
				Numbered: catalog.Numbered{ID: e.id, Number: e.move.Number}, Epoch: e.place.LeaderEpoch(0) - catalog.EpochStride,
			})
		case reclaim:
			strays = append(strays, e)
		case release:
			if _, p, ok := image.Partition(e.id); ok && doubtful(image, p, e.place) && !m.complete(image) {
				continue
			}
			pending = append(pending, m.to.Release(id, e.place.Number))
		case letGo:
			pending = append(pending, m.to.Leave(id, e.place.Number))
		case drop:
			pending = append(pending, m.to.Drop(id))
		case settle:
			given = append(given, e)
		}
	}
	did = m.await(pending) && len(pending) > 0
	did = len(again.Decisions) > 0 && m.change(again) || did
	did = m.reclaim(image, strays) || did
	did = m.settle(given) || did
	did = m.finish(settled) || did
	return m.carry(image, carried) || did
}

// await waits for requests to the shard; false when one of them has failed.
func (m *mover) await(pending []*shard.Pending) bool {
	deadline, good := m.set.host.Clock.Now().Add(moveEntry), true
	for _, p := range pending {
		r, ok := awaitUntil(m.set.tasks, p, deadline)
		good = good && ok && r.Error == wire.ErrNone
	}
	return good
}

// finish tells the catalog of partitions whose new replicas are whole. One that was there before does not hold a move up.
func (m *mover) finish(all []moveStep) bool {
	var done []catalog.Numbered
	for some := range slices.Chunk(all, mostSources) {
		have := m.held(some)
		for i, e := range some {
			if have[i].newWhole(e.move) {
				done = append(done, catalog.Numbered{ID: e.id, Number: e.move.Number})
			}
		}
	}
	return len(done) > 0 && m.change(catalog.FinishMoves{Done: done})
}

func (m *mover) change(c catalog.Command) bool {
	return m.set.Change(c, m.set.host.Clock.Now().Add(moveCall)).Error == wire.ErrNone
}

// copies are the replicas of a partition in its new shard.
type copies struct {
	members []shard.Member
	// heard are those that have answered, whole those that have everything, arrived those of them that know its end.
	heard, whole, arrived []bool
	// lost are those whose directories are gone for good.
	lost []bool
}

// newWhole says that all replicas that the move brings are whole. One whose disk was lost since can never be: its partitions move once more.
func (c copies) newWhole(move *catalog.Move) bool {
	for i, m := range c.members {
		if !c.whole[i] && !c.lost[i] && !slices.Contains(move.Was, m.Node) {
			return false
		}
	}
	return true
}

// enough says that a majority is whole, and everybody else that can be heard.
func (c copies) enough(arrived bool) bool {
	n := 0
	for i := range c.members {
		switch {
		case arrived && c.arrived[i], !arrived && c.whole[i]:
			n++
		case c.heard[i] && !arrived:
			return false
		}
	}
	return n > len(c.members)/2
}

// held asks the members of the shard what they have of partitions.
func (m *mover) held(all []moveStep) []copies {
	members := m.to.Members()
	lost := make([]bool, len(members))
	out := make([]copies, len(all))
	sources := make([]source, len(all))
	for i, e := range all {
		out[i] = copies{members, make([]bool, len(members)), make([]bool, len(members)), make([]bool, len(members)), lost}
		sources[i] = source{Numbered: catalog.Numbered{ID: e.id, Number: e.move.Number}}
	}
	question := encodeSources(m.to.ID(), sources)
	image := m.set.Catalog()
	for at, member := range members {
		if _, lost[at] = image.Gone.Get(member.Directory); lost[at] || !m.set.Alive(member.Node) {
			continue
		}
		answer, err := m.set.callAny(member.Node, callHeld, question, m.set.host.Clock.Now().Add(moveCall))
		if err != nil {
			continue
		}
		if b := answer.Bytes(); len(b) == 2*len(all) {
			for i := range all {
				stage, whole := shard.Stage(b[2*i]), b[2*i+1] == 1
				out[i].heard[at], out[i].whole[at] = true, whole
				out[i].arrived[at] = whole && (stage == shard.Arrived || stage == shard.Open)
			}
		}
		answer.Release()
	}
	return out
}

// ask asks the old shard's leader about partitions, and has those sealed of which seal says so.
func (m *mover) ask(from uint64, all []moveStep, seal bool) ([]shard.Seal, bool) {
	giver, known := m.set.sourceNode(from)
	if !known {
		return nil, false
	}
	sources := make([]source, len(all))
	for i, e := range all {
		sources[i] = source{catalog.Numbered{ID: e.id, Number: e.move.Number}, seal}
	}
	answer, err := m.set.callAny(giver, callSource, encodeSources(from, sources), m.set.host.Clock.Now().Add(moveCall))
	if err != nil {
		return nil, false
	}
	defer answer.Release()
	seals, err := decodeSeals(answer.Bytes(), len(all))
	if err != nil {
		m.set.host.Log.Warn("cannot decode the reassignment response of the source shard", "shard", from, "error", err)
		return nil, false
	}
	for i := range seals { // the manifest outlives the answer
		seals[i].Manifest.Producers = append([]byte(nil), seals[i].Manifest.Producers...)
		if t := all[i].move.Truncation; t != nil && seals[i].Stage != shard.Open && seals[i].Manifest.Truncate(truncationOf(t)) != nil {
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

// tail reads batches of a partition that leaves, from an offset on.
func (m *mover) tail(from uint64, e moveStep, offset int64) (*host.Buffer, []byte, error) {
	giver, known := m.set.sourceNode(from)
	if !known {
		return nil, nil, errNotReady
	}
	w := wanted{shard: from, id: partitionOf(e.id), generation: int64(e.move.Number), offset: offset, bytes: tailBytes}
	b, err := m.set.callAny(giver, callTail, w.encode(), m.set.host.Clock.Now().Add(moveCall))
	if err != nil {
		return nil, nil, err
	}
	batches, err := readFillAnswer(b.Bytes())
	if err != nil {
		b.Release()
		return nil, nil, err
	}
	return b, batches, nil
}

// prepare makes partitions here what the manifests say.
func (m *mover) prepare(all []moveStep, seals []shard.Seal, last bool) bool {
	var pending []*shard.Pending
	for i := range all {
		if stage := seals[i].Stage; stage == shard.Sealed || stage == shard.Expected && !last {
			pending = append(pending, m.to.Prepare(&seals[i].Manifest, all[i].move.Number, last))
		}
	}
	return len(pending) > 0 && m.await(pending)
}

// end is where a partition ends here.
func (m *mover) end(id partition.ID) int64 {
	if place, ok := m.to.Held(id); ok {
		return place.Log.View().End
	}
	return 0
}
