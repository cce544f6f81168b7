package reassign

import (
	"iter"
	"time"

	"millrace/internal/base/ordered"
	"millrace/node/catalog"
)

// Moving a partition costs a directory, files and syncs, however small it is. Thousands of moves at once would starve
// client traffic of CPU and disk, so their starts are rate-limited (paced).
const (
	// MaxUnpacedMoves is the number of moves in the cluster above which they are rate-limited.
	MaxUnpacedMoves = 64
	// maxPacedStarts limits the rate-limited moves into a shard that start together.
	maxPacedStarts = 16
	// BeginEvery is the average interval between the starts of rate-limited moves, across the cluster.
	BeginEvery = 2750 * time.Microsecond
)

// HasManyMoves reports whether so many partitions are moving that limiting their load matters more than the latency of
// each move.
func HasManyMoves(image *catalog.Image) bool { return image.Moves.Len() > MaxUnpacedMoves }

// paced reports whether moves out of a shard are rate-limited. Those out of a fenced shard never are, because its
// partitions are offline until they have moved.
func paced(image *catalog.Image, from uint64) bool {
	return HasManyMoves(image) && image.Fence(from) == nil
}

// allowed returns how many rate-limited moves may start now.
func (m *mover) allowed() int {
	if m.Host.Clock.Now() < m.nextStart {
		return 0
	}
	return maxPacedStarts
}

// delayNextStart charges the given number of started moves to the rate limit. A shard's share of the cluster's rate
// equals its share of the moves. Jitter keeps shards from starting theirs simultaneously.
func (m *mover) delayNextStart(moves int) {
	pause := BeginEvery * time.Duration(moves*m.seen.Len()/max(1, m.inbound.Len()))
	m.nextStart = m.Host.Clock.Now().Add(pause/2 + time.Duration(m.Host.Random.Uint64("move-pace")%uint64(pause+1)))
}

// pause returns how long the mover waits after a pass without progress.
func (m *mover) pause() time.Duration {
	if left := m.nextStart.Sub(m.Host.Clock.Now()); left > 0 {
		return min(left, movePause)
	}
	return movePause
}

// moveQueues are the moves into a shard. Undecided moves have one queue for each source shard, so that a stalled source
// does not block the others.
type moveQueues struct {
	decided   moves
	undecided ordered.Map[ordered.Int, moves]
}

func (q *moveQueues) add(id catalog.PartitionID, move *catalog.Move) {
	if move.Decided {
		q.decided = q.decided.Set(id, move)
		return
	}
	queue, _ := q.undecided.Get(ordered.Int(move.From))
	q.undecided = q.undecided.Set(ordered.Int(move.From), queue.Set(id, move))
}

func (q *moveQueues) remove(id catalog.PartitionID, move *catalog.Move) {
	if move.Decided {
		q.decided = q.decided.Delete(id)
		return
	}
	queue, _ := q.undecided.Get(ordered.Int(move.From))
	q.undecided = q.undecided.Set(ordered.Int(move.From), queue.Delete(id))
}

// eligible yields all decided moves, and then the undecided ones of each source shard until later returns true for that
// shard. The rest of its queue, which may hold thousands, is not visited.
func (q *moveQueues) eligible(later func(from uint64) bool) iter.Seq2[catalog.PartitionID, *catalog.Move] {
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
