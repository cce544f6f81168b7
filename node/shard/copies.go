package shard

import (
	"slices"

	"millrace/net/wire"
)

// minISRWaiters holds applied acks=all batches whose min.insync.replicas requires more durable copies than the majority
// that committed them.
type minISRWaiters []minISRWaiter

type minISRWaiter struct {
	index uint64
	entryWaiter
}

// completeApplied completes a request whose entry is applied, unless it must wait for more durable copies.
func (r *replica) completeApplied(index uint64, w entryWaiter) {
	// Unless this replica holds the grant, what it applies is durable on both replicas of a pair.
	onBoth := w.copies == 2 && r.o.Pair != nil && !r.tracker.peerExcluded && index > r.pair.aloneThrough
	if w.copies > 0 && !onBoth && r.tracker.durable(index) < w.copies {
		if !r.leading { // the next leader has committed the entry, and only it can count copies
			w.pending.Set(tooFewAfterAppend(w.result))
			return
		}
		r.minISRWaiters = append(r.minISRWaiters, minISRWaiter{index, w})
		r.progressChanged = true // the match indexes may be stale: refresh them at the end of the turn
		return
	}
	w.pending.Set(w.result)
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
		case k.durable(b.index) >= b.copies:
			b.pending.Set(b.result)
		case inSync < b.copies:
			// The batch stays committed, and only the response is an error. A retry by an idempotent producer is
			// recognized as a duplicate.
			b.pending.Set(tooFewAfterAppend(b.result))
		default:
			return false
		}
		return true
	})
}

// abandon fails all waiters when leadership is lost. Their batches are committed, but only a leader can count copies.
func (l *minISRWaiters) abandon() {
	for _, b := range *l {
		b.pending.Set(tooFewAfterAppend(b.result))
	}
	*l = nil
}

func tooFewAfterAppend(result Result) Result {
	result.Error = wire.ErrNotEnoughReplicasAfterAppend
	result.Message = "the batch is committed, but there are fewer in-sync replicas than min.insync.replicas requires"
	return result
}

// requiredCopies is how many durable copies an acks=all batch of a partition needs, when that is more than the majority
// that commits it; otherwise 0.
func (k *replicaTracker) requiredCopies(p *hostedPartition) int {
	quorum := k.majority()
	if len(k.members) == 2 {
		quorum = 1 // a takeover may commit a batch that is already in flight
	}
	if need := k.minInSync(p); need > quorum {
		return need
	}
	return 0
}

// minInSync returns a partition's min.insync.replicas, capped at its replication factor: the shard's size or
// Settings.Wants, whichever is larger.
func (k *replicaTracker) minInSync(p *hostedPartition) int {
	return min(p.settings.MinInSync, max(len(k.members), p.settings.Wants))
}
