package transactions

import (
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/internal/core"
	"millrace/node/internal/txn"
	"millrace/node/shard"
)

// CommitState describes the transaction coordinators of a broker. If two states of one broker are equal, each commit of
// the Idle coordinators had all of its markers before the first, or none before the second.
type CommitState struct {
	// Commits counts the commits that were decided on this broker.
	Commits int64
	// Idle are the active coordinators that have no commit whose markers are outstanding.
	Idle []ActiveCoordinator
}

// ActiveCoordinator is one leadership of a partition of __transaction_state.
type ActiveCoordinator struct{ Partition, LeaderEpoch int32 }

// commitHold delays EndTxn requests that commit, until it is released or expires.
type commitHold struct {
	until    host.Instant
	released *host.Future[struct{}]
}

// HoldCommits delays new commits for at most a time, and waits for up to half of it until the earlier ones are complete.
// Produce requests and aborts go on.
func (s *Service) HoldCommits(limit time.Duration) CommitState {
	clock := s.broker.Host.Clock
	began := clock.Now()
	s.hold.Store(&commitHold{began.Add(limit), host.NewFuture[struct{}](s.broker.Host.Tasks)})
	for {
		admitted := s.committing.Load()
		state, busy := s.commitState()
		if (!busy && admitted == 0) || clock.Now().Sub(began) >= limit/2 {
			return state
		}
		clock.Sleep(2 * time.Millisecond)
	}
}

// ReleaseCommits returns the state, and then ends the delay.
func (s *Service) ReleaseCommits() CommitState {
	state, _ := s.commitState()
	if h := s.hold.Load(); h != nil {
		s.hold.Store(nil)
		h.released.Set(struct{}{})
	}
	return state
}

// admitCommit waits while commits are held. The caller decrements Service.committing when the commit is decided.
func (s *Service) admitCommit(c *core.Request) {
	if h := s.hold.Load(); h != nil {
		core.Await(c, h.released, h.until)
	}
	s.committing.Add(1)
}

// commitState also reports whether an active coordinator is not idle.
func (s *Service) commitState() (state CommitState, busy bool) {
	type query struct {
		ActiveCoordinator
		proof *shard.Pending
	}
	all, deadline := s.coordinators.Current(), s.broker.Host.Clock.Now().Add(time.Second)
	state.Commits = s.ended[txn.Committed].Load()
	var queries []query
	for index := range int32(all.Len()) {
		if at, code := s.broker.Store.Lookup(all.Topic(), index); code == wire.ErrNone {
			queries = append(queries, query{ActiveCoordinator{index, at.LeaderEpoch}, at.Shard.ReadIndex()})
		}
	}
	committing := func(t *txn.Transaction) bool { return t.State == txn.PrepareCommit }
	for _, q := range queries {
		if proof, ok := q.proof.GetUntil(deadline); !ok || proof.Error != wire.ErrNone {
			continue
		}
		listed, ok := all.Ask(q.Partition, &txn.ListRequest{Wanted: committing}).GetUntil(deadline)
		at, code := s.broker.Store.Lookup(all.Topic(), q.Partition)
		sameLeader := code == wire.ErrNone && at.LeaderEpoch == q.LeaderEpoch
		if ok && listed.Error == wire.ErrNone && len(listed.Found) == 0 && sameLeader {
			state.Idle = append(state.Idle, q.ActiveCoordinator)
		}
	}
	if s.ended[txn.Committed].Load() != state.Commits {
		state.Idle = nil
	}
	return state, len(state.Idle) < len(queries)
}
