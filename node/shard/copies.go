package shard

import (
	"slices"

	"millrace/net/wire"
	"millrace/node/shard/internal/hosted"
)

// minISRWaiters holds applied acks=all batches whose min.insync.replicas requires more durable copies than the majority
// that committed them.
type minISRWaiters []minISRWaiter

type minISRWaiter struct {
	index uint64
	hosted.Waiter
}

// completeApplied completes a request whose entry is applied, unless it must wait for more durable copies.
func (r *replica) completeApplied(index uint64, w hosted.Waiter) {
	// Unless this replica holds the grant, what it applies is durable on both replicas of a pair.
	onBoth := w.Copies == 2 && r.o.Pair != nil && !r.tracker.peerExcluded && index > r.pair.aloneThrough
	if w.Copies > 0 && !onBoth && r.tracker.durable(index) < w.Copies {
		if !r.leading { // the next leader has committed the entry, and only it can count copies
			w.Pending.Set(tooFewAfterAppend(w.Result))
			return
		}
		r.minISRWaiters = append(r.minISRWaiters, minISRWaiter{index, w})
		r.progressChanged = true // the match indexes may be stale: refresh them at the end of the turn
		return
	}
	w.Pending.Set(w.Result)
}

// settle completes the batches that now have enough durable copies, and fails those for which the ISR has become too
// small.
func (l *minISRWaiters) settle(k *replicaTracker) {
	if len(*l) == 0 {
		return
	}
	inSync := k.inSync()
	*l = slices.DeleteFunc(*l, func(b minISRWaiter) bool {
		switch {
		case k.durable(b.index) >= b.Copies:
			b.Pending.Set(b.Result)
		case inSync < b.Copies:
			// The batch stays committed, and only the response is an error. A retry by an idempotent producer is
			// recognized as a duplicate.
			b.Pending.Set(tooFewAfterAppend(b.Result))
		default:
			return false
		}
		return true
	})
}

// abandon fails all waiters when leadership is lost. Their batches are committed, but only a leader can count copies.
func (l *minISRWaiters) abandon() {
	for _, b := range *l {
		b.Pending.Set(tooFewAfterAppend(b.Result))
	}
	*l = nil
}

func tooFewAfterAppend(result Result) Result {
	result.Error = wire.ErrNotEnoughReplicasAfterAppend
	result.Message = "the batch is committed, but there are fewer in-sync replicas than min.insync.replicas requires"
	return result
}
