package store

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/catalog"
	"millrace/node/shard"
	"millrace/partition/batch"
)

// carry brings partitions into the shard:
//
//  1. The old shard expects the move, and tells what the partition is like. Each replica here fills in the records.
//  2. When they are whole, the tail follows through this shard's own log.
//  3. Near the end the old shard seals the partition, the rest follows, and its last manifest: it has arrived.
//  4. The catalog decides.
//
// It returns whether anything was done.
func (m *mover) carry(image *catalog.Image, all []moveStep) bool {
	did, incoming := false, 0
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
		fresh = fresh[:min(len(fresh), max(0, mostIncoming-incoming))]
		incoming += len(fresh)
		for group := range slices.Chunk(arrived, mostSources) {
			did = m.decide(from, group) || did
		}
		for group := range slices.Chunk(coming, mostSources) {
			did = m.follow(from, group) || did
		}
		did = m.begin(image, from, fresh) || did
	}
	return did
}

// begin has partitions made here that are to come.
func (m *mover) begin(image *catalog.Image, from uint64, all []moveStep) (did bool) {
	slowly := paced(image, from)
	if slowly {
		all = all[:min(len(all), m.allowed())]
	}
	for group := range slices.Chunk(all, mostSources) {
		seals, ok := m.ask(from, group, false)
		if ok && m.prepare(group, seals, false) {
			if did = true; slowly {
				m.begun(len(group))
			}
		}
	}
	return did
}

// follow goes on with partitions that are being filled.
func (m *mover) follow(from uint64, all []moveStep) bool {
	var ready, filling []moveStep
	for i, have := range m.held(all) {
		if have.enough(false) {
			ready = append(ready, all[i])
		} else {
			filling = append(filling, all[i])
		}
	}
	if len(ready) == 0 {
		return m.catchUp(from, filling)
	}
	seals, ok := m.ask(from, ready, false)
	if !ok {
		return false
	}
	// The tails are followed first, so that writes stand still for the last of them only.
	var near []moveStep
	did := false
	for i, e := range ready {
		if seals[i].Stage == shard.Open {
			continue
		}
		switch reached, err := m.copy(from, e, seals[i].Manifest.End, mostCopied); {
		case err != nil: // a gap, or the log start has passed: the next manifest makes it a hole
			did = m.prepare(ready[i:i+1], seals[i:i+1], false) || did
		case reached:
			near = append(near, e)
		}
	}
	if len(near) == 0 {
		return did
	}
	sealed := m.set.host.Clock.Now()
	if seals, ok = m.ask(from, near, true); !ok {
		return false
	}
	for i, e := range near {
		if seals[i].Stage == shard.Sealed {
			_, _ = m.copy(from, e, seals[i].Manifest.End, 1<<30) // what does not come becomes a hole, and is filled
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

// settle opens those partitions that the catalog has given to the shard.
func (m *mover) settle(all []moveStep) bool {
	image := m.set.Catalog()
	var pending []*shard.Pending
	for _, e := range all {
		id := partitionOf(e.id)
		place, held := m.to.Held(id)
		if !held || next(image, e.id, m.to.ID(), place) != settle {
			continue
		}
		t, p, _ := image.Partition(e.id)
		settings := m.set.o.Settings(image, t)
		settings.Wants = int(p.Wants)
		m.to.Configure(id, settings)
		pending = append(pending, m.to.Settle(id, place.Number, p.Base))
	}
	return len(pending) > 0 && m.await(pending)
}

// catchUp moves the log start of partitions that are being filled where the old shard has moved its own: nobody has the records
// before it any more. Nor need they be copied once they are in the object store.
func (m *mover) catchUp(from uint64, all []moveStep) bool {
	now := m.set.host.Clock.Now()
	if now < m.caughtUp.Add(catchUpEvery) {
		return false
	}
	m.caughtUp = now
	seals, ok := m.ask(from, all, false)
	if !ok {
		return false
	}
	did := false
	for i, e := range all {
		if there := &seals[i].Manifest; seals[i].Stage != shard.Open && max(there.LogStart, there.Remote.End()) > e.place.Log.View().PendingFrom() {
			did = m.prepare(all[i:i+1], seals[i:i+1], false) || did
		}
	}
	return did
}

// copy appends what a partition has in its old shard to what is here, up to an offset. reached says that it is near enough.
func (m *mover) copy(from uint64, e moveStep, end int64, most int) (reached bool, err error) {
	id := partitionOf(e.id)
	for n := 0; ; n++ {
		at := m.end(id)
		if at >= end || most < 1<<30 && at+nearEnd >= end || n >= most {
			return true, nil
		}
		b, batches, err := m.tail(from, e, at)
		if err != nil {
			return false, err
		}
		next := behind(batches, at)
		if next <= at {
			b.Release()
			return false, errNotReady
		}
		pending := m.to.Copy(id, e.move.Number, at, next, batches, b)
		b.Release()
		if r, ok := awaitUntil(m.set.tasks, pending, m.set.host.Clock.Now().Add(moveCall)); !ok || r.Error != wire.ErrNone {
			return false, errNotReady
		}
		if m.end(id) != next {
			return false, errNotReady
		}
	}
}

// behind is the offset behind batches that begin at one and have no gaps between them; the start when they do not.
func behind(batches []byte, start int64) int64 {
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

// decide asks the catalog for partitions that have arrived, when a majority here has everything.
func (m *mover) decide(from uint64, all []moveStep) bool {
	seals, ok := m.ask(from, all, true)
	return ok && m.decideSealed(all, seals)
}

func (m *mover) decideSealed(all []moveStep, seals []shard.Seal) bool {
	for range mostLooks {
		var c catalog.DecideMoves
		for i, have := range m.held(all) {
			if seals[i].Stage == shard.Sealed && have.enough(true) {
				c.Decisions = append(c.Decisions, catalog.Decision{
					Numbered: catalog.Numbered{ID: all[i].id, Number: all[i].move.Number}, Epoch: seals[i].LeaderEpoch,
				})
			}
		}
		if len(c.Decisions) > 0 {
			return m.change(c)
		}
		m.set.host.Clock.Sleep(lookAgain) // writes stand still: the others are about to apply what is committed
	}
	return false
}
