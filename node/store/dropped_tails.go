package store

import (
	"fmt"
	"slices"

	"millrace/internal/api/health"
	"millrace/node/catalog"
	"millrace/node/shard"
)

// This file explains why a shard has no leader although enough of its brokers are running: a replica has dropped the
// tail of its WAL, and a broker that is down may have the only copy (decision 100).

// TailWait is such a wait. Dropped are the brokers with a dropped tail, and Awaited those that must return.
type TailWait struct{ Dropped, Awaited []int32 }

// declaredLost implements shard.Options.DeclaredLost.
func (s *Set) declaredLost(m shard.Member) bool {
	return s.metadata.published.Peek().DeclaredLost(m.Directory)
}

// TailWaits returns the waits of the shards of partitions whose local replica has dropped its tail.
func (s *Set) TailWaits(image *catalog.Image) map[uint64]TailWait {
	waits := map[uint64]TailWait{}
	for id, local := range s.shards.Load().All {
		status := local.Status()
		if id == 0 || !status.Pair.DroppedTail || status.Leader != 0 || status.Retired() {
			continue
		}
		w := TailWait{Dropped: []int32{s.o.Node}}
		if p, isPair := s.pairOf(image, local.ID()); isPair && awaitsPeer(p, status) {
			w.Awaited = s.otherVoters(local)
		} else if !isPair && len(status.Doubted) > 0 {
			w.Awaited = s.awaitedVoters(local)
		}
		if len(w.Awaited) > 0 {
			waits[local.ID()] = w
		}
	}
	return waits
}

// QuorumWait returns the wait of the controller quorum, or false if no dropped tail is known to delay its election.
func (s *Set) QuorumWait() (TailWait, bool) {
	if s.FollowWait() != "" { // the loss is accepted already, and a second recovery would split the cluster
		return TailWait{}, false
	}
	w := TailWait{Dropped: slices.Sorted(slices.Values(s.catalog.Status().Doubted))}
	if len(w.Dropped) > 0 {
		w.Awaited = s.awaitedVoters(s.catalog)
	}
	return w, len(w.Awaited) > 0
}

// otherVoters returns the brokers of a shard's other voters, except those that were declared lost.
func (s *Set) otherVoters(local *shard.Shard) (nodes []int32) {
	for _, m := range local.Members() {
		if m.Node != s.o.Node && !m.Learner && !s.declaredLost(m) {
			nodes = append(nodes, m.Node)
		}
	}
	slices.Sort(nodes)
	return nodes
}

// awaitedVoters returns those of otherVoters that are unreachable.
func (s *Set) awaitedVoters(local *shard.Shard) []int32 {
	return slices.DeleteFunc(s.otherVoters(local), s.Alive)
}

// reportQuorumWait explains to an operator that a dropped tail blocks the start, and reports whether it does. The node
// serves no clients yet, so `cluster health` cannot ask it.
func (s *Set) reportQuorumWait() bool {
	w, waits := s.QuorumWait()
	if !waits {
		return false
	}
	p := health.OfWaitingQuorum(w.Dropped, w.Awaited)
	s.host.Log.Warn("still waiting for the controller quorum, because a voter has dropped its last write",
		"cause", p.Cause, "remedy", p.Action)
	if s.o.Blocked != nil {
		s.o.Blocked(fmt.Sprintf("%s: %s; %s", p.Message, p.Cause, p.Action))
	}
	return true
}
