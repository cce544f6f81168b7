package store

import (
	"time"

	"millrace/internal/limits"
	"millrace/node/shard"
)

// largestStateTimeout limits the wait for the shards, because one that stops may never respond.
const largestStateTimeout = time.Second

// newStateBudget returns the budget for the state of all partitions: half of the WAL, and Options.StateMemory.
func (s *Set) newStateBudget() *shard.StateBudget {
	walBytes := max(s.wal.MaxBytes()/2, int64(limits.MinStateBytes.On(s.host)))
	return shard.NewStateBudget(s.host.Tasks, walBytes, s.o.StateMemory)
}

// StateBudget returns the limit and the usage of the partitions' state.
func (s *Set) StateBudget() *shard.StateBudget { return s.state }

// LargestState returns the kind of state that takes the most of the budget, in the partition with the most of it. Used
// is 0 if no shard has responded.
func (s *Set) LargestState() (largest shard.PartitionState) {
	for k := range shard.StateKinds {
		if s.state.Used(k) > s.state.Used(largest.Kind) {
			largest.Kind = k
		}
	}
	deadline := s.host.Clock.Now().Add(largestStateTimeout)
	for _, local := range s.shards.Load().All {
		response, running := local.LargestState(largest.Kind)
		if !running {
			continue
		}
		if found, _ := awaitUntil(s.tasks, response, deadline); found.Used > largest.Used {
			largest = found
		}
	}
	return largest
}
