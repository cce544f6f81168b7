package reassign

import (
	"fmt"
	"slices"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/internal/recovery"
	"millrace/node/shard"
)

// leaderTerms maps the shards that this node leads to their terms. A shard is added only after a read index has proven
// the image newer than the start of that leadership.
type leaderTerms = ordered.Map[ordered.Int, uint64]

// inboundMoves indexes the moves of an image by destination shard. It is updated from the differences between images,
// because there may be thousands of moves.
type inboundMoves struct {
	all moves
	to  map[uint64]moves
}

type moves = ordered.Map[catalog.PartitionID, *catalog.Move]

// into returns the moves into a shard.
func (n *inboundMoves) into(image *catalog.Image, shard uint64) moves {
	if n.to == nil {
		n.to = map[uint64]moves{}
	}
	ordered.Diff(n.all, image.Moves, func(id catalog.PartitionID, previous, current **catalog.Move) {
		if previous != nil {
			to := (*previous).To
			n.to[to] = n.to[to].Delete(id)
			if n.to[to].Len() == 0 {
				delete(n.to, to)
			}
		}
		if current != nil {
			n.to[(*current).To] = n.to[(*current).To].Set(id, *current)
		}
	})
	n.all = image.Moves
	return n.to[shard]
}

// PublishTerm informs the movers of the term in which this node leads a shard; 0 means that it does not.
func (s *Manager) PublishTerm(id ordered.Int, term uint64) {
	led := *s.led.Load()
	if previous, _ := led.Get(id); previous == term {
		return
	}
	led = led.Delete(id)
	if term > 0 {
		led = led.Set(id, term)
	}
	s.led.Store(&led)
	s.Changes.Wake()
}

// Term returns the last term of PublishTerm.
func (s *Manager) Term(id ordered.Int) uint64 {
	term, _ := s.led.Load().Get(id)
	return term
}

// Run is the task that starts a mover for each shard that this node leads and that has reassignment work. When the node
// stops, it waits for them to end.
func (s *Manager) Run(w host.Waiter) {
	s.Changes.Add(w)
	s.Node.WatchCatalog(w)
	var running []*mover
	var coming inboundMoves
	for !s.Tasks.Stopped() {
		kept := running[:0]
		for _, r := range running {
			if _, ended := r.ended.Try(); !ended {
				kept = append(kept, r)
			}
		}
		clear(running[len(kept):])
		running = kept
		image := s.Node.Catalog()
		s.outgoing.prune(image)
		for id, term := range s.led.Load().All {
			if at, hosted := s.Shards.Load().Get(id); hosted && !hasMover(running, at) {
				r := &mover{Manager: s, to: at, term: term, ended: host.NewFuture[struct{}](s.Host.Tasks)}
				r.seen, r.inbound = image.Moves, coming.into(image, at.ID())
				// A mover without work would end at once and wake this loop, which would then spin.
				if r.leads() && len(r.steps(image)) > 0 {
					r.ended.Watch(w)
					running = append(running, r)
					s.Host.Tasks.Go(fmt.Sprintf("shard-%d-reassignment", at.ID()), r.run)
				}
			}
		}
		w.Wait()
	}
	for _, r := range running {
		r.ended.Get()
	}
}

func hasMover(running []*mover, at *shard.Shard) bool {
	return slices.ContainsFunc(running, func(m *mover) bool { return m.to == at })
}

// moveStep is a partition with its next reassignment step.
type moveStep struct {
	id     catalog.PartitionID
	action recovery.MoveAction
	place  *shard.Place // nil if the shard does not have the partition
	move   *catalog.Move
	// from is the shard to copy from. It is set only for recovery.ActionCopy.
	from uint64
	// copy is set for recovery.ActionCopy and recovery.ActionOpen, and source by askSource.
	copy   *incomingCopy
	source *sourceView
	// complete are the brokers of the destination that have reported a log without holes. It is set by follow.
	complete []int32
}

// numbered identifies the move that brings the partition into the shard.
func (e *moveStep) numbered() catalog.Numbered {
	if e.place != nil {
		return catalog.Numbered{ID: e.id, Number: e.place.Number}
	}
	return catalog.Numbered{ID: e.id, Number: e.move.Number}
}

// updateInbound updates the mover's inbound moves and their queues to match image.
func (m *mover) updateInbound(image *catalog.Image) {
	if m.queues == nil {
		m.queues = &moveQueues{}
		for id, move := range m.inbound.All {
			m.queues.add(id, move)
		}
	}
	ordered.Diff(m.seen, image.Moves, func(id catalog.PartitionID, previous, current **catalog.Move) {
		if previous != nil && (*previous).To == m.to.ID() {
			m.queues.remove(id, *previous)
		}
		if current != nil && (*current).To == m.to.ID() {
			m.inbound = m.inbound.Set(id, *current)
			m.queues.add(id, *current)
		} else {
			m.inbound = m.inbound.Delete(id)
		}
	})
	m.seen = image.Moves
}

// steps returns the next step of each partition that has reassignment work in this shard, in a deterministic order.
func (m *mover) steps(image *catalog.Image) []moveStep {
	var all []moveStep
	add := func(id catalog.PartitionID, place *shard.Place) {
		d := recovery.NextAction(image, id, m.to.ID(), place)
		if place != nil && recovery.IsStray(image, id, m.to.ID(), place) && m.isOvertaken(id, place) {
			d = recovery.ActionDrop
		}
		if d != recovery.ActionNone {
			e := moveStep{id: id, action: d, place: place}
			e.move, _ = image.Moves.Get(id)
			arrived := place != nil && place.Stage == shard.Arrived
			if d == recovery.ActionCopy && !arrived && recovery.NeedsNewDestination(image, e.move) {
				e.action = recovery.ActionRestart
			} else if d == recovery.ActionCopy {
				e.from = m.Origin(image, e.move)
			}
			all = append(all, e)
		}
	}
	for id, place := range m.to.Migrating() {
		add(CatalogID(id), place)
	}
	m.updateInbound(image)
	waiting := map[uint64]int{} // counts rate-limited moves that have not started, by source shard
	later := func(from uint64) bool { return waiting[from] >= maxPacedStarts && !image.WasRecovered() }
	passing := len(all)
	for id, move := range m.queues.eligible(later) {
		place, held := m.to.Held(partitionOf(id))
		if held && place.Stage != shard.Open {
			continue // already added by the loop over Migrating
		}
		if !held {
			place = nil
			if !move.Decided && paced(image, move.From) {
				waiting[move.From]++
			}
		}
		add(id, place)
	}
	// Sort by partition, so that the source shard with the lowest id does not always come first.
	slices.SortFunc(all[passing:], func(a, b moveStep) int { return a.id.Compare(b.id) })
	if image.WasRecovered() {
		for id, place := range m.to.Places() {
			_, p, exists := image.Partition(CatalogID(id))
			if exists && p.Shard != m.to.ID() && place.Stage == shard.Open {
				add(CatalogID(id), place)
			}
		}
	}
	return all
}
