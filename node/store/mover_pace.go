package store

import (
	"iter"
	"time"

	"millrace/node/catalog"
	"millrace/node/ordered"
)

// Each partition that moves costs a directory, files and syncs, however small it is. Thousands at once would take the processors and
// the disk from the partitions that stay.
const (
	// manyMoves is how many the cluster may have without a pace.
	manyMoves = 64
	// mostBegun is how many paced moves into a shard begin at once.
	mostBegun = 16
	// beginEvery is the time from one paced move of the cluster to the next.
	beginEvery = 2750 * time.Microsecond
)

// crowded says that so many partitions move that their cost counts for more than the time that each takes.
func crowded(image *catalog.Image) bool { return image.Moves.Len() > manyMoves }

// paced says that the moves out of a shard wait for their turn. Partitions of a fenced shard serve nobody until they have moved.
func paced(image *catalog.Image, from uint64) bool {
	return crowded(image) && image.Fence(from) == nil
}

// allowed is how many paced moves may begin now.
func (m *mover) allowed() int {
	if m.set.host.Clock.Now() < m.turn {
		return 0
	}
	return mostBegun
}

// begun has the next moves wait for so many. Each shard has the share of the cluster's pace that it has of the moves. Chance keeps
// the turns of shards apart.
func (m *mover) begun(moves int) {
	pause := beginEvery * time.Duration(moves*m.seen.Len()/max(1, m.coming.Len()))
	m.turn = m.set.host.Clock.Now().Add(pause/2 + time.Duration(m.set.host.Random.Uint64("move-pace")%uint64(pause+1)))
}

// pause is how long the mover waits when nothing could be done, unless something happens.
func (m *mover) pause() time.Duration {
	if left := m.turn.Sub(m.set.host.Clock.Now()); left > 0 {
		return min(left, movePause)
	}
	return movePause
}

// queues are the moves into a shard. Undecided ones queue by the shard that they leave, since each queue has a progress of its own.
type queues struct {
	decided   moves
	undecided ordered.Map[ordered.Int, moves]
}

func (q *queues) add(id catalog.PartitionID, move *catalog.Move) {
	if move.Decided {
		q.decided = q.decided.Set(id, move)
		return
	}
	queue, _ := q.undecided.Get(ordered.Int(move.From))
	q.undecided = q.undecided.Set(ordered.Int(move.From), queue.Set(id, move))
}

func (q *queues) remove(id catalog.PartitionID, move *catalog.Move) {
	if move.Decided {
		q.decided = q.decided.Delete(id)
		return
	}
	queue, _ := q.undecided.Get(ordered.Int(move.From))
	q.undecided = q.undecided.Set(ordered.Int(move.From), queue.Delete(id))
}

// first are the moves without the undecided ones whose turn is not the next. A queue is left at the moment that later says so, since
// thousands may wait in it.
func (q *queues) first(later func(from uint64) bool) iter.Seq2[catalog.PartitionID, *catalog.Move] {
	return func(yield func(catalog.PartitionID, *catalog.Move) bool) {
		for id, move := range q.decided.All {
			if !yield(id, move) {
				return
			}
		}
		for _, queue := range q.undecided.All {
			for id, move := range queue.All {
				if later(move.From) {
					break
				}
				if !yield(id, move) {
					return
				}
			}
		}
	}
}
