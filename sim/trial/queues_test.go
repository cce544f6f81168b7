package trial

import (
	"maps"
	"slices"
	"testing"
	"time"
)

// TestQueuesAreExercised runs one broker with the features of share groups switched on, and checks that each has
// occurred.
func TestQueuesAreExercised(t *testing.T) {
	missing := make(map[string]bool)
	for _, what := range []string{
		"redeliveries", "records finished by accept", "records finished by reject", "records finished at the limit",
		"dead letters", "acknowledgements: renew, acked", "acknowledgements: accept, refused", "members crashed",
		"log starts moved",
		"locked records passed", "leaders crashed after a response", "transactions aborted",
		"backlogs passed", "backlog limits reported", "locks checked for their order", "updates replayed",
		"chosen delays", "chosen locks renewed", "redeliveries after a chosen time",
	} {
		missing[what] = true
	}
	for seed := uint64(1); seed <= 30 && len(missing) > 0; seed++ {
		p := planWith(seed, 1, Transactions, ShareGroups)
		x := p.Queues
		x.Trouble = 0.6
		x.Pins = true
		x.Backlog = 100
		x.Strikes = 3
		x.Deletes = 1
		x.Pause = 100 * time.Millisecond
		x.Groups[0].Letters = true
		r := Run(seed, Options{Plan: p})
		if r.Err != nil {
			t.Fatalf("seed %d: %v", seed, r.Err)
		}
		maps.DeleteFunc(missing, func(what string, _ bool) bool { return r.Reached["(queues) "+what] > 0 })
	}
	if len(missing) > 0 {
		t.Errorf("no run has reached %q", slices.Sorted(maps.Keys(missing)))
	}
}

// TestQueueWorkers runs each load of workers that take time, on three brokers.
func TestQueueWorkers(t *testing.T) {
	if testing.Short() {
		t.Skip("it runs a seed for each load")
	}
	for _, load := range slices.Sorted(maps.Keys(workLoads)) {
		checked := false
		for seed := uint64(1); seed <= 10 && !checked; seed++ {
			p := planWith(seed, 3, ShareGroups)
			p.Queues.Work, p.Queues.Backlog = load, 0
			r := Run(seed, Options{Plan: p})
			if r.Err != nil {
				t.Fatalf("load %s, seed %d: %v", load, seed, r.Err)
			}
			checked = r.Reached["(queues) undisturbed work: "+load] > 0
		}
		if !checked {
			t.Errorf("load %s: got no run without a disturbance, want one", load)
		}
	}
}
