package store

import (
	"slices"

	"millrace/internal/limits"
	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition/batch"
)

// bringIn advances the undecided moves into the shard, and reports whether any made progress. A move has four steps:
//
//  1. The source marks the partition as Expected and returns its manifest. Each destination replica copies the records.
//  2. Once the copies are complete, newer records (the tail) are replicated through the destination's Raft log.
//  3. When little is left, the source seals the partition. The last records and the final manifest follow.
//  4. The catalog makes the destination the owner.
func (m *mover) bringIn(image *catalog.Image, all []moveStep) bool {
	progressed, incoming := false, 0
	for len(all) > 0 {
		from := all[0].from
		var fresh, coming, arrived, others []moveStep
		for _, e := range all {
			switch {
			case e.from != from:
				others = append(others, e)
			case e.place == nil:
				fresh = append(fresh, e)
			case e.place.Stage == shard.Incoming:
				coming = append(coming, e)
			default:
				arrived = append(arrived, e)
			}
		}
		all = others
		incoming += len(coming)
		fresh = fresh[:min(len(fresh), max(0, maxIncoming-incoming))]
		incoming += len(fresh)
		for group := range slices.Chunk(arrived, maxMoveQueries) {
			progressed = m.decide(from, group) || progressed
		}
		for group := range slices.Chunk(coming, maxMoveQueries) {
			progressed = m.follow(from, group) || progressed
		}
		progressed = m.begin(image, from, fresh) || progressed
	}
	return progressed
}

// begin starts moves: it fetches their first manifests, and creates the partitions in the destination shard.
func (m *mover) begin(image *catalog.Image, from uint64, all []moveStep) (progressed bool) {
	throttled := paced(image, from)
	if throttled {
		all = all[:min(len(all), m.allowed())]
	}
	for group := range slices.Chunk(all, maxMoveQueries) {
		seals, ok := m.askSource(from, group, false)
		if ok && m.prepare(group, seals, false) {
			progressed = true
			if throttled {
				m.delayNextStart(len(group))
			}
		}
	}
	return progressed
}

// follow advances partitions in stage Incoming. For those whose copies are complete, it copies the tail, seals the
// source and asks the catalog to decide.
func (m *mover) follow(from uint64, all []moveStep) bool {
	var ready, filling []moveStep
	for i, have := range m.askProgress(all) {
		// A broker that is fenced may still respond, but the source would restart the move as soon as it is sealed.
		if have.enough(false) && !cannotBeDecided(m.set.Catalog(), all[i].move) {
			ready = append(ready, all[i])
		} else {
			filling = append(filling, all[i])
		}
	}
	if len(ready) == 0 {
		return m.catchUp(from, filling)
	}
	seals, ok := m.askSource(from, ready, false)
	if !ok {
		return false
	}
	// Copy most of every tail before sealing, so that producers are blocked only while the last records are copied.
	var near []moveStep
	progressed := false
	for i, e := range ready {
		if seals[i].Stage == shard.Open {
			continue
		}
		switch reached, err := m.copy(from, e, seals[i].Manifest.End, limits.TailReads.On(m.set.host)); {
		case err != nil:
			// The tail may have an offset gap, or the source's log start may have passed it. A newer manifest turns the
			// range into a hole, which the fillers repair.
			progressed = m.prepare(ready[i:i+1], seals[i:i+1], false) || progressed
		case reached:
			near = append(near, e)
		}
	}
	if len(near) == 0 {
		return progressed
	}
	sealed := m.set.host.Clock.Now()
	if seals, ok = m.askSource(from, near, true); !ok {
		return false
	}
	for i, e := range near {
		if seals[i].Stage == shard.Sealed {
			// On failure, the final manifest turns the remaining range into a hole, which the fillers repair.
			_, _ = m.copy(from, e, seals[i].Manifest.End, unlimitedRounds)
		}
	}
	if !m.prepare(near, seals, true) {
		return false
	}
	if m.decideSealed(near, seals) {
		m.settle(near)
		m.set.host.Log.Info("reassigned partitions switched to this shard", "shard", m.to.ID(), "partitions", len(near),
			"writes stood still", m.set.host.Clock.Now().Sub(sealed))
	}
	return true
}

// settle opens for clients the partitions whose move the catalog has decided in favour of this shard.
func (m *mover) settle(all []moveStep) bool {
	image := m.set.Catalog()
	var pending []*shard.Pending
	for _, e := range all {
		id := partitionOf(e.id)
		place, held := m.to.Held(id)
		if !held || nextAction(image, e.id, m.to.ID(), place) != actionOpen {
			continue
		}
		t, p, _ := image.Partition(e.id)
		settings := m.set.o.Settings(image, t)
		settings.Wants, settings.Moved = int(p.Wants), p.Moved
		// The partition needs settings before it opens, and the reconciler may not have seen the decision yet. If it has,
		// it may also have applied a newer image than this one. It sends settings only when they change, so it would
		// never repair an overwrite: these must not replace its own.
		m.to.ConfigureArrival(id, settings)
		pending = append(pending, m.to.Settle(id, place.Number, p.Base))
	}
	return len(pending) > 0 && m.await(pending)
}

// catchUp refreshes the manifests of incoming partitions whose source has deleted records or uploaded them to the
// object store. Deleted records can no longer be copied, and uploaded ones need not be.
func (m *mover) catchUp(from uint64, all []moveStep) bool {
	now := m.set.host.Clock.Now()
	if now < m.lastCatchUp.Add(catchUpEvery) {
		return false
	}
	m.lastCatchUp = now
	seals, ok := m.askSource(from, all, false)
	if !ok {
		return false
	}
	progressed := false
	for i, e := range all {
		manifest := &seals[i].Manifest
		if seals[i].Stage != shard.Open && max(manifest.LogStart, manifest.Remote.End()) > e.place.Log.View().PendingFrom() {
			progressed = m.prepare(all[i:i+1], seals[i:i+1], false) || progressed
		}
	}
	return progressed
}

// copy replicates a partition's tail, up to end, through the destination's Raft log. Unless limit is unlimitedRounds,
// it stops within limits.TailOffsets of end, or after limit reads. reached is true unless there is an error.
func (m *mover) copy(from uint64, e moveStep, end int64, limit int) (reached bool, err error) {
	id := partitionOf(e.id)
	nearEnd := int64(limits.TailOffsets.On(m.set.host))
	for n := 0; ; n++ {
		at := m.end(id)
		closeEnough := limit < unlimitedRounds && at+nearEnd >= end
		if at >= end || closeEnough {
			return true, nil
		}
		if n >= limit {
			limits.TailReads.Reach(m.set.host)
			return true, nil
		}
		b, batches, err := m.tail(from, e, at)
		if err != nil {
			return false, err
		}
		next := contiguousEnd(batches, at)
		if next <= at {
			b.Release()
			return false, errNotReady
		}
		pending := m.to.Copy(id, e.move.Number, at, next, batches, b)
		b.Release()
		r, ok := awaitUntil(m.set.tasks, pending, m.set.host.Clock.Now().Add(moveCallTimeout))
		if !ok || r.Error != wire.ErrNone {
			return false, errNotReady
		}
		if m.end(id) != next {
			return false, errNotReady
		}
	}
}

// contiguousEnd returns the offset after the last batch, if all batches are valid and contiguous from start. Otherwise
// it returns start.
func contiguousEnd(batches []byte, start int64) int64 {
	next := start
	for len(batches) > 0 {
		h, err := batch.Parse(batches)
		if err != nil || h.Size() > len(batches) || h.BaseOffset != next || batch.CheckCRC(batches[:h.Size()]) != nil {
			return start
		}
		next, batches = h.LastOffset()+1, batches[h.Size():]
	}
	return next
}

// decide asks the catalog to make this shard the owner of the partitions that have arrived on a majority of its
// replicas.
func (m *mover) decide(from uint64, all []moveStep) bool {
	seals, ok := m.askSource(from, all, true)
	return ok && m.decideSealed(all, seals)
}

func (m *mover) decideSealed(all []moveStep, seals []shard.Seal) bool {
	for range maxArrivalPolls {
		var c catalog.DecideMoves
		for i, have := range m.askProgress(all) {
			if seals[i].Stage == shard.Sealed && have.enough(true) {
				c.Decisions = append(c.Decisions, catalog.Decision{
					Numbered: catalog.Numbered{ID: all[i].id, Number: all[i].move.Number}, Epoch: seals[i].LeaderEpoch,
				})
			}
		}
		if len(c.Decisions) > 0 {
			return m.change(c)
		}
		// Poll quickly: producers are blocked, and the followers only have to apply entries that are already committed.
		m.set.host.Clock.Sleep(arrivalPoll)
	}
	return false
}
