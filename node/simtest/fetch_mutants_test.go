//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestFetchMutantsAreFound plants the bugs of when and from whom clients can fetch.
func TestFetchMutantsAreFound(t *testing.T) {
	for name, run := range map[string]func() error{
		"fetch-full-waits":                 runFullFetches,
		"fetch-opens-every-segment":        runManySegments,
		"fetch-follower-outside-isr-waits": func() error { return runStoppedFollower("full disk") },
		"fetch-repairing-leader-refuses": func() error {
			_, err := runRepair(1)
			return err
		},
		"metadata-without-stand-in": func() error { return runLeaderless(1) },

		"fetch-undecided-succeeds":           runStalePositions,
		"fetch-waits-for-overdue-shard":      runUndecidedPosition,
		"fetch-busy-follower-keeps-consumer": runBusyStoppedFollower,
		"fetch-reassigned-is-unknown":        runFetchThroughReassignment,
		"fetch-finds-newer-partition":        runFetchOfAddedPartitions,
	} {
		mutanttest.Search(t, name, 1, func(uint64) error { return run() })
	}
	mutanttest.Search(t, "isolated-broker-keeps-clients", 1, askIsolated)
	mutanttest.Search(t, "isolated-broker-holds-find-coordinator", 1, findOnIsolatedBroker)
	mutanttest.Search(t, "move-sealed-end-believed", 100, runSealedEnd)
	mutanttest.Search(t, "fetch-session-keeps-lookup", 1, runSessionAcrossMoves)
}
