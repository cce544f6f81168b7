package catalog

import (
	"slices"

	"millrace/internal/base/level"
	"millrace/internal/base/ordered"
	"millrace/net/wire"
)

// From level 10 on, no failure cancels a reassignment. One whose destination fails starts again, and one whose source is
// fenced waits until the partition has resumed on the surviving replicas.

// RestartMoves gives undecided reassignments a new number, so that their sources accept writes again. It skips those that
// have ended or changed.
type RestartMoves struct{ Moves []Numbered }

func (c RestartMoves) apply(i *Image) Result {
	i.restartMoves(func(m *Move) bool { return slices.Contains(c.Moves, Numbered{m.ID, m.Number}) })
	return Result{}
}

func (RestartMoves) kind() byte { return kindRestartMoves }

func (c RestartMoves) put(w *writer) {
	putList(w, c.Moves, func(w *writer, n Numbered) { n.put(w) })
}

// restartMoves ends the selected undecided reassignments, and from level 10 on begins each again in a shard that can work.
func (i *Image) restartMoves(selected func(*Move) bool) {
	var again []Move
	for _, m := range i.Moves.All {
		if m.Decided || !selected(m) {
			continue
		}
		i.endMove(m.ID)
		// The brokers choose new destinations for rescues and strays themselves.
		if i.Level() >= level.Ten && m.Origin != OriginRescue && !m.Reclaims {
			again = append(again, *m)
		}
	}
	i.beginAgain(again)
}

// restartMovesToLostDisks restarts the reassignments that cannot reach a majority because data directories were replaced.
func (i *Image) restartMovesToLostDisks() {
	if i.Level() < level.Ten {
		return
	}
	i.restartMoves(func(m *Move) bool {
		to, _ := i.Shard(m.To)
		intact := slices.DeleteFunc(slices.Clone(to.Members), func(member Member) bool {
			b, registered := i.Broker(member.Node)
			return registered && b.Directory != member.Directory
		})
		return !to.IsMajority(intact)
	})
}

// beginAgain starts reassignments like the given ones, from where their partitions are now.
func (i *Image) beginAgain(all []Move) {
	if len(all) == 0 {
		return
	}
	placer := i.newPlacer(nil)
	var moved []Moved
	for _, m := range all {
		t, p, _ := i.Partition(m.ID)
		if i.CheckReplicas(m.Replicas).Error != wire.ErrNone {
			continue // an operator has removed one of its brokers
		}
		placer.avoid = p.Shard
		m.Number, m.From, m.To, m.Was = i.Index, p.Shard, placer.put(t, m.Replicas), p.Replicas
		i.Moves = i.Moves.Set(m.ID, &m)
		moved = append(moved, Moved{m.ID, m.Was, m.Replicas})
	}
	first := all[0]
	(&MovePartitions{Begun: first.Begun, Reason: first.Reason, Origin: first.Origin}).remember(i, moved)
}

// deferredPrefix, followed by TOPIC-ID/INDEX, is the document of a reassignment that waits for its partition's rescue.
const deferredPrefix = "move/deferred/"

type deferredMove struct {
	Replicas []int32    `json:"replicas"`
	Begun    int64      `json:"begun"`
	Reason   string     `json:"reason"`
	Origin   MoveOrigin `json:"origin"`
}

// Deferrable reports whether a rescue of the partition may take the place of a reassignment, which then follows it.
func Deferrable(i *Image, m *Move) bool {
	ordinary := m.Origin != OriginRescue && !m.Reclaims && m.Truncation == nil
	return ordinary && !m.Decided && i.Level() >= level.Ten
}

// noteReplaced prepares a new reassignment of a partition: a rescue defers the current one, and any other supersedes it.
func (i *Image) noteReplaced(id PartitionID, by MoveOrigin) {
	if by != OriginRescue {
		i.dropDeferred(id)
		return
	}
	if m, moving := i.Moves.Get(id); moving && Deferrable(i, m) {
		i.putDocument(partitionKey(deferredPrefix, id), deferredMove{m.Replicas, m.Begun, m.Reason, m.Origin})
	}
}

// dropDeferred removes a partition's deferred reassignment, and returns it.
func (i *Image) dropDeferred(id PartitionID) (Move, bool) {
	var d deferredMove
	key := partitionKey(deferredPrefix, id)
	if i.Document(key, &d) == 0 {
		return Move{}, false
	}
	i.Documents = i.Documents.Delete(ordered.String(key))
	return Move{ID: id, Replicas: d.Replicas, Begun: d.Begun, Reason: d.Reason, Origin: d.Origin}, true
}
