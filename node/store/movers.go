package store

import (
	"fmt"
	"slices"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/ordered"
	"millrace/node/shard"
)

// terms are the terms in which shards are led from here, by shard, since the image of the catalog was proven to be newer than the
// sight of that leadership.
type terms = ordered.Map[ordered.Int, uint64]

// movers has a task for each shard that is led from here and has partitions on their way.
type movers struct {
	set *Set
	// led is written by the reconciler.
	led *host.Snapshot[terms]
}

// inbound are the moves of an image by the shard that they go to. It follows images by their differences, since thousands may wait.
type inbound struct {
	all moves
	to  map[uint64]moves
}

type moves = ordered.Map[catalog.PartitionID, *catalog.Move]

// of returns the moves into a shard.
func (n *inbound) of(image *catalog.Image, shard uint64) moves {
	if n.to == nil {
		n.to = map[uint64]moves{}
	}
	ordered.Diff(n.all, image.Moves, func(id catalog.PartitionID, was, is **catalog.Move) {
		if was != nil {
			to := (*was).To
			if n.to[to] = n.to[to].Delete(id); n.to[to].Len() == 0 {
				delete(n.to, to)
			}
		}
		if is != nil {
			n.to[(*is).To] = n.to[(*is).To].Set(id, *is)
		}
	})
	n.all = image.Moves
	return n.to[shard]
}

// run is the task.
func (m *movers) run(w host.Waiter) {
	m.set.changes.Add(w)
	m.set.WatchCatalog(w)
	var running []*mover
	var coming inbound
	for !m.set.stopped() {
		kept := running[:0]
		for _, r := range running {
			if _, ended := r.ended.Try(); !ended {
				kept = append(kept, r)
			}
		}
		clear(running[len(kept):])
		running = kept
		image := m.set.Catalog()
		for id, term := range m.led.Load().All {
			if at, here := m.set.shards.Load().Get(id); here && !runs(running, at) {
				r := &mover{set: m.set, led: m.led, to: at, term: term, ended: host.NewFuture[struct{}](m.set.host.Tasks)}
				r.seen, r.coming = image.Moves, coming.of(image, at.ID())
				if r.leads() && len(r.duties(image)) > 0 { // else it would end at once, again and again
					r.ended.Watch(w)
					running = append(running, r)
					m.set.host.Tasks.Go(fmt.Sprintf("move-%d", at.ID()), r.run)
				}
			}
		}
		w.Wait()
	}
	for _, r := range running {
		r.ended.Get()
	}
}

func runs(running []*mover, at *shard.Shard) bool {
	return slices.ContainsFunc(running, func(m *mover) bool { return m.to == at })
}

// moveStep is a partition with its next reassignment step.
type moveStep struct {
	id    catalog.PartitionID
	duty  duty
	place *shard.Place // nil when it is not here
	move  *catalog.Move
	// from is the shard from which it is carried.
	from uint64
}

// see brings the moves into the shard up to an image.
func (m *mover) see(image *catalog.Image) {
	if m.queues == nil {
		m.queues = &queues{}
		for id, move := range m.coming.All {
			m.queues.add(id, move)
		}
	}
	ordered.Diff(m.seen, image.Moves, func(id catalog.PartitionID, was, is **catalog.Move) {
		if was != nil && (*was).To == m.to.ID() {
			m.queues.remove(id, *was)
		}
		if is != nil && (*is).To == m.to.ID() {
			m.coming = m.coming.Set(id, *is)
			m.queues.add(id, *is)
		} else {
			m.coming = m.coming.Delete(id)
		}
	})
	m.seen = image.Moves
}

// duties are the errands of the shard, in an order that is the same in every run.
func (m *mover) duties(image *catalog.Image) []moveStep {
	var all []moveStep
	add := func(id catalog.PartitionID, place *shard.Place) {
		if d := next(image, id, m.to.ID(), place); d != noDuty {
			e := moveStep{id: id, duty: d, place: place}
			if e.move, _ = image.Moves.Get(id); d == carry {
				e.from = m.set.origin(image, e.move)
			}
			all = append(all, e)
		}
	}
	for id, place := range m.to.Passing() {
		add(catalogID(id), place)
	}
	m.see(image)
	waiting := map[uint64]int{} // by the shard that they leave
	later := func(from uint64) bool { return waiting[from] >= mostBegun && image.Generation <= 1 }
	passing := len(all)
	for id, move := range m.queues.first(later) {
		place, held := m.to.Held(partitionOf(id))
		if held && place.Stage != shard.Open {
			continue // among those that pass
		}
		if !held {
			if place = nil; !move.Decided && paced(image, move.From) {
				waiting[move.From]++
			}
		}
		add(id, place)
	}
	slices.SortFunc(all[passing:], func(a, b moveStep) int { return a.id.Compare(b.id) }) // so that the queues take turns
	if image.Generation > 1 {
		for id, place := range m.to.Places() {
			if place.Stage == shard.Open && stray(image, catalogID(id), m.to.ID(), place) {
				add(catalogID(id), place)
			}
		}
	}
	return all
}
