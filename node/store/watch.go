package store

import (
	"millrace/node/host"
	"millrace/node/shard"
)

// Watch wakes w whenever a shard's status, partitions or leader, or the set of reachable nodes changes, until Unwatch.
// Call it before reading the state, so that no change is missed.
func (s *Set) Watch(w host.Waiter) { s.changes.Add(w) }

// Changes counts the changes that Watch reports. Read it before the state that it covers.
func (s *Set) Changes() uint64 { return s.changes.Wakes() }

// Unwatch ends Watch.
func (s *Set) Unwatch(w host.Waiter) { s.changes.Remove(w) }

// Shards yields the local shards in order of their ids.
func (s *Set) Shards(yield func(*shard.Shard) bool) {
	for _, running := range s.shards.Load().All {
		if !yield(running) {
			return
		}
	}
}
