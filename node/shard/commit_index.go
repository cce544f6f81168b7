package shard

import (
	"time"

	"millrace/wal"
)

// Raft needs no durable commit index, so it is written with the next append. But the comparison of histories has nothing else
// to tell acknowledged entries in a volume snapshot from a deposed leader's tail. So an idle shard writes it too. It does that
// periodically, because a write whenever the shard quiesces would double the WAL writes of a light load.

// SaveCommitEvery is how often the node calls SaveCommit.
const SaveCommitEvery = time.Second

// SaveCommit writes the commit index to the WAL if no append has done so. It does not wait, and does not wake an idle shard's
// task twice for the same index.
func (s *Shard) SaveCommit() {
	if s.commitUnsaved.Load() > 0 {
		s.inbox.Post(saveCommitEvent{})
	}
}

// noteUnsavedCommit is called when the commit index may have advanced without an append.
func (r *replica) noteUnsavedCommit() {
	if len(r.lineage) > 0 && r.savedCommit < r.window.hard.Commit && r.commitUnsaved.Peek() == 0 {
		r.commitUnsaved.Add(1)
	}
}

type saveCommitEvent struct{}

func (saveCommitEvent) handle(r *replica) {
	r.commitUnsaved.Add(-r.commitUnsaved.Peek())
	if !r.dead && r.savedCommit < r.window.hard.Commit {
		r.wal.Submit(wal.Append{Shard: r.id, HardState: r.hardState(r.window.hard)})
	}
}

// hardState returns Raft's hard state for a WAL append, adding the settled index if the shard has staged batches. Up to
// that index, the staged bytes that entries refer to are durable in their segments.
func (r *replica) hardState(hard wal.HardState) *wal.HardState {
	hard.Settled, r.savedCommit = 0, hard.Commit
	if r.partitions.HasStaged() {
		hard.Settled, r.savedSettled = r.pipeline.durable, r.pipeline.durable
	}
	return &hard
}

// noteSettled writes the settled index to the WAL if the shard has used staging, the index has advanced and no append
// is in flight.
func (r *replica) noteSettled() {
	if r.partitions.HasStaged() && r.savedSettled < r.pipeline.durable && len(r.pipeline.storing) == 0 {
		r.wal.Submit(wal.Append{Shard: r.id, HardState: r.hardState(r.window.hard)})
	}
}
