package store

import (
	"time"

	"millrace/internal/base/limits"
	"millrace/node/internal/statememory"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
)

// largestStateTimeout limits the wait for the shards, because one that stops may never respond.
const largestStateTimeout = 300 * time.Millisecond

// createStateBudget gives the state of all partitions half of the WAL, and its part of Options.Memory.
func (s *Set) createStateBudget() {
	walBytes := max(s.wal.MaxBytes()/2, int64(limits.MinStateBytes.On(s.host)))
	s.stateMemory = statememory.New(s.host.Tasks, s.o.Memory)
	s.state = shard.NewStateBudget(s.host.Tasks, walBytes, s.stateMemory.Account(statememory.Partitions))
}

// StateMemory returns the memory that the partitions' state shares with that of the coordinators.
func (s *Set) StateMemory() *statememory.Pool { return s.stateMemory }

// StateBudget returns the limit and the usage of the partitions' state.
func (s *Set) StateBudget() *shard.StateBudget { return s.state }

// limitState returns the periodic work that evicts producers, and logs refusals.
func (s *Set) limitState() func() {
	var logged int64
	return func() {
		s.limitProducers()
		if refused := s.state.Refused.Peek(); refused > logged {
			s.limited.Warn("partitions refuse new state at its limit; see `millrace cluster health`", "requests", refused)
			logged = refused
		}
	}
}

// LargestState returns the partition with the most state of one kind, among those that refuse more if any does. Used
// is 0 if no shard has reported any.
func (s *Set) LargestState(kind shard.StateKind) shard.PartitionState {
	largest := shard.PartitionState{Kind: kind}
	deadline := s.host.Clock.Now().Add(largestStateTimeout)
	for _, local := range s.shards.Load().All {
		response, running := local.LargestState(kind)
		if !running {
			continue
		}
		if found, _ := background.AwaitUntil(s.tasks, response, deadline); found.Precedes(largest) {
			largest = found
		}
	}
	return largest
}
