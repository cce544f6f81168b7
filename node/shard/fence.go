package shard

import (
	"go.etcd.io/raft/v3/raftpb"

	"millrace/partition"
)

// fencedReason is the value of Status.Reason in a fenced shard.
const fencedReason = "the shard lost its majority, and the catalog has fenced it"

// PromiseFence makes the replica promise never to vote, append or acknowledge in this shard again, even after a
// restart. Status shows the fence number once that is durable. A replica that has retired or already promised ignores
// the call.
func (s *Shard) PromiseFence(number uint64) { s.inbox.Post(fenceEvent(number)) }

// Fenced reports whether the replica obeys a fence. Unlike Status, it is correct as soon as Start has returned.
func (s *Shard) Fenced() bool { return s.startedFenced || s.Status().Fence != 0 }

// FinishFenced applies all local entries, including uncommitted ones, after the catalog has made this replica
// authoritative or has removed its shard. It does nothing unless Status shows that the replica has retired.
func (s *Shard) FinishFenced() { s.inbox.Post(finishFencedEvent{}) }

// AbandonPartitions drops some partitions of a retired replica without replicating that. It does nothing while an
// unapplied entry could still refer to them, and does not wait.
func (s *Shard) AbandonPartitions(ids []partition.ID) {
	ask(s, func(r *replica) struct{} {
		if r.dead || r.state != retired || r.applied < r.window.last() {
			return struct{}{}
		}
		r.partitions.Abandon(ids)
		return struct{}{}
	})
}

type fenceEvent uint64

func (number fenceEvent) handle(r *replica) {
	if !r.participates() {
		return
	}
	r.host.Log.Info("shard was fenced; replica stops participating", "shard", r.id, "last entry", r.window.last())
	r.pendingSnapshot = nil // abandon it: the replicas that had its state are also fenced, or lost
	r.withdraw(fencedReason, uint64(number))
}

type finishFencedEvent struct{}

func (finishFencedEvent) handle(r *replica) {
	if r.dead || r.state != retired || r.applied >= r.window.last() {
		return
	}
	// This replica cannot tell which of the entries were committed, so it keeps them all. No other log will contradict
	// them, because the catalog has made this one authoritative.
	var rest []*raftpb.Entry
	for index := r.applied + 1; index <= r.window.last(); index++ {
		s := r.window.slot(index)
		s.waits = nil // never acknowledge these requests: the entry may not be on a majority
		rest = append(rest, s.entry)
	}
	r.committed.entries = rest
	r.applyCommitted()
	// The loader publishes when it is done. A watcher that woke earlier would repeat FinishFenced, in a busy loop.
	if !r.loader.busy {
		r.publishStatus()
	}
}
