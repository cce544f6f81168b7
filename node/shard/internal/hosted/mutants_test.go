//go:build mutants

package hosted

import (
	"testing"

	"millrace/net/wire"
	"millrace/node/host/mutant/mutanttest"
	"millrace/partition/queue"
)

// TestMutantsAreFound plants those of this package's bugs that need no second replica. Packages shard and store have
// the tests for the others.
func TestMutantsAreFound(t *testing.T) {
	for name, test := range map[string]func(testing.TB){
		"gap-after-rejection-out-of-order": func(t testing.TB) { skipRejected(t, 0) },
		"shard-marker-staged":              stageMarker,
		"shard-stale-seal-blocks":          sealCancelledMove,
		"shard-step-cancels-seal":          applyStepBeforeSeal,
		"move-fills-shard":                 checkIncoming,
		"queue-resolved-after-seal":        resolveAfterSeal,
		"queue-record-outlives-leave":      leaveWithQueue,
	} {
		mutanttest.Search(t, name, 1, func(uint64) error { return mutanttest.Failure(test) })
	}
	mutanttest.Search(t, "shard-run-passes-marker", 1, func(uint64) error { return arrangeBacklogs() })
	mutanttest.Search(t, "shard-light-batch-passes-own", 1, func(uint64) error { return orderBacklogs() })
}

// withSealedQueue is inReplica with a sealed partition whose queue has a locked record.
func withSealedQueue(t testing.TB, test func(r *fakeReplica)) {
	withRecords(t, func(r *fakeReplica) {
		r.expect(wire.ErrNone, openQueue("a", 0), takeRecords("a", 0, 1))
		r.do(r.Seal(first, 1))
		test(r)
	})
}

func resolveAfterSeal(t testing.TB) {
	withSealedQueue(t, func(r *fakeReplica) {
		r.expect(wire.ErrNotLeaderOrFollower, resolveRecord("a", 0, queue.Acknowledged))
	})
}

func leaveWithQueue(t testing.TB) {
	withSealedQueue(t, func(r *fakeReplica) {
		r.records()
		r.do(r.Leave(first, 1))
		if _, deleted, _ := r.records(); deleted != 1 {
			t.Errorf("the checkpoint after the partition left deletes %d queues, want 1", deleted)
		}
	})
}
