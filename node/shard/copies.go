package shard

import (
	"slices"

	"millrace/net/wire"
)

// lagging are acks=all batches that are applied and wait for more durable copies than the majority that has committed them.
type lagging []laggingBatch

type laggingBatch struct {
	index uint64
	waiting
}

// settle answers the batches that have enough durable copies, or will not have them soon.
func (l *lagging) settle(k *others) {
	if len(*l) == 0 {
		return
	}
	inSync := k.inSync()
	*l = slices.DeleteFunc(*l, func(b laggingBatch) bool {
		switch {
		case k.durable(b.index) >= b.copies:
			b.pending.Set(b.result)
		case inSync < b.copies:
			b.pending.Set(tooFewAfterAppend(b.result))
		default:
			return false
		}
		return true
	})
}

// abandon answers everybody when this replica does not lead any more: the batches are committed, but nobody counts their
// copies.
func (l *lagging) abandon() {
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

// copiesOf is how many durable copies an acks=all batch of a partition needs, when that is more than the majority that
// commits it; otherwise 0.
func (k *others) copiesOf(p *hostedPartition) int {
	if need := k.minInSync(p); need > k.majority() {
		return need
	}
	return 0
}

// minInSync is min.insync.replicas of a partition, as far as there are members, or should be.
func (k *others) minInSync(p *hostedPartition) int {
	return min(p.settings.MinInSync, max(len(k.members), p.settings.Wants))
}
