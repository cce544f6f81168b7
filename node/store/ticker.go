package store

import (
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
)

// ticker drives the Raft clocks of the shards that are not quiesced. While all are quiesced, it sleeps until a shard's
// status changes.
type ticker struct {
	host             host.Host
	tasks            *background.Tasks
	shards           *host.Snapshot[shardMap]
	changes, resumed *host.Watchers
}

// run ticks the active shards every shard.TickEvery, until the node stops.
func (t *ticker) run(w host.Waiter) {
	t.changes.Add(w)
	t.resumed.Add(w)
	next := t.host.Clock.Now().Add(shard.TickEvery)
	for !t.tasks.Stopped() {
		if allQuiesced(t.shards.Load()) {
			w.Wait()
			next = max(next, t.host.Clock.Now())
			continue
		}
		if w.WaitUntil(next) && t.host.Clock.Now() < next {
			continue
		}
		for _, shard := range t.shards.Load().All {
			if !shard.Status().Quiet {
				shard.Tick()
			}
		}
		next = t.host.Clock.Now().Add(shard.TickEvery) // ticks missed during a process pause are skipped
	}
}

// allQuiesced reports whether no shard needs Raft ticks.
func allQuiesced(shards *shardMap) bool {
	for _, shard := range shards.All {
		if !shard.Status().Quiet {
			return false
		}
	}
	return true
}
