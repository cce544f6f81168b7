package shard

import (
	"go.etcd.io/raft/v3"

	"millrace/wal"
)

// retire permanently stops this replica from voting and acknowledging, after it has lost acknowledged entries. The
// reason is written to the shard's state record, so that it survives a restart.
func (r *replica) retire(reason string) {
	if r.state != participating {
		return
	}
	r.o.Metrics.Retired.Add(1)
	r.host.Log.Error("replica lost acknowledged log entries and stops participating in its shard", "shard",
		r.id, "reason", reason,
		"remedy", "replace this broker while the others are in sync: see `millrace broker replace`")
	r.withdraw(reason, 0)
}

// withdraw ends this replica's participation in the shard. fence is the number of the fence that causes it, or 0.
func (r *replica) withdraw(reason string, fence uint64) {
	if r.leading {
		r.leading, r.leader = false, raft.None
		r.countLoss(LostByWithdrawal)
		r.stepDown()
		r.publishStatus()
	}
	if fence != 0 {
		r.leader = raft.None
	}
	r.state = retiring
	r.record.retired, r.record.fence = reason, fence
	if !r.wal.Submit(wal.Append{
		Shard: r.id, State: []wal.State{{Key: stateShard, Value: encodeShard(r.record)}},
		Done: func(err error) { r.inbox.Post(retiredEvent{err}) },
	}) {
		r.fail(wal.ErrClosed)
	}
}

// retiredEvent is the event that reports the completion of withdraw's WAL append.
type retiredEvent struct{ err error }

func (e retiredEvent) handle(r *replica) {
	if r.dead {
		return
	}
	if e.err != nil {
		r.fail(e.err)
		return
	}
	r.publishRetired()
}

func (r *replica) publishRetired() {
	r.quiesced, r.state = true, retired
	r.publishStatus()
}

// next sets the checkpoint position and the compaction point, and returns the encoded state record for the WAL.
func (s *shardState) next(index, term, compact, compactTerm uint64) wal.State {
	s.index, s.term, s.compact, s.compactTerm = index, term, compact, compactTerm
	return wal.State{Key: stateShard, Value: encodeShard(*s)}
}
