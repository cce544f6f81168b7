package store

import "millrace/node/host"

// Watch wakes w whenever a shard's status, partitions or leader, or the set of reachable nodes changes, until Unwatch. Call it
// before reading the state, so that no change is missed.
func (s *Set) Watch(w host.Waiter) { s.changes.Add(w) }

// Unwatch ends Watch.
func (s *Set) Unwatch(w host.Waiter) { s.changes.Remove(w) }
