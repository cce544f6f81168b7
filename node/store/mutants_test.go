//go:build mutants

package store_test

import (
	"testing"
	"time"

	"millrace/node/host"
	"millrace/node/host/mutant/mutanttest"
	"millrace/node/internal/storetest"
	"millrace/node/store"
)

// TestClusterMutantsAreFound enables each planted bug in turn, and checks that its scenario fails.
func TestClusterMutantsAreFound(t *testing.T) {
	scripted := func(script func(*storetest.Cluster, host.Host) error) func(uint64) error {
		return func(seed uint64) error {
			c := storetest.NewCluster(seed, 3, storetest.Limit)
			c.Options = storetest.ShortTimeouts
			return c.Drive(func(h host.Host) error { return script(c, h) })
		}
	}
	for _, m := range []struct {
		name  string
		run   func(seed uint64) error
		first uint64 // the seed at which the search starts
	}{
		{"formation-without-all", runFormation, 0},
		{"full-follower-takes-batches", runFullFollower, 0},
		{"full-follower-not-told", runFullFollower, 0},
		{"no-room-for-internal-topics", runFullFollower, 0},
		{"shutdown-skips-removed-shard", runShutdownDuringRemoval, 0},
		{"full-disk-announced-once", runMissedFullDisk, 0},
		{"wiped-node-votes", scripted(checkRefusals), 0},
		{"refused-copy-forgotten", func(seed uint64) error { return withOldCopy(seed, 1, staysRefused) }, 0},
		{"fence-at-takeover", scripted(failover), 0},
		{"older-announcement-wins", runStorm, 0},
		{"woken-clock-stands", scripted(quiesceRepeatedly), 0},
		{"stranger-dropped-unproven", runStorm, 0},
		{"grant-released-with-holes", runPairHoles, 0},
		{"stale-of-two-called-clean", runStaleOfTwo, 0},
		{"recovered-grant-trusted", runPairRecovered, 0},
		{"last-member-never-leads", runLastMemberRestart, 0},
		{"recovered-removal-forgotten", func(uint64) error { return store.CheckRemovalAfterRestart() }, 0},
		{"join-unseen-leader-unheard", runUnknownController, 0},
		{"join-strangers-stay-strangers", runUnknownController, 0},
		{"address-announced-only-once", runMovedWhileOffline, 0},
		{"view-leader-expires", onLargeCluster((*largeCluster).rests), 0},
		{"view-omits-leaders", onLargeCluster((*largeCluster).losesLeader), 0},
		{"view-keeps-dead-broker", onLargeCluster((*largeCluster).losesLeader), 0},
		{"view-gap-ignored", onLargeCluster((*largeCluster).missesUpdate), 0},
		{"view-lost-without-fallback", onLargeCluster((*largeCluster).losesAllVoters), 0},
		{"address-announced-for-ever", onLargeCluster((*largeCluster).movesAddress), 0},
		{"on-demand-call-not-relayed", onLargeCluster((*largeCluster).relaysCall), 0},
		{"founders-ignore-survivor", runEmptiedFounders, 0},
		{"pinned-peers-create-cluster", runAllPinnedAndEmpty, 0},
		{"topic-created-twice", func(seed uint64) error { return loseCreationResponse(seed, true) }, 0},
		{"change-waits-for-a-lost-answer", runOutcomeLost, 0},
		{"failed-log-unheard", runFailedMark, 0},
		{"moved-vote-told-early", loseAfterMovedVote, 0},
	} {
		mutanttest.Search(t, m.name, 400, func(seed uint64) error { return m.run(m.first + seed) })
	}
}

// TestScenarioMutantsAreFound does the same for the scenarios that need few seeds.
func TestScenarioMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "full-wal-starves-leaders", 1, shareFullWALs)
	mutanttest.Search(t, "full-wals-keep-growing", 1, shareFullWALs)
	mutanttest.Search(t, "leadership-returns-early", 2, returnAfterCatchingUp)
	mutanttest.Search(t, "idle-commit-index-not-stored", 10, runLastRecord)
	mutanttest.Search(t, "unknown-shard-is-removed", 10, runLostShard)
	for name, run := range map[string]func(seed uint64) error{
		"wrong-node-is-a-rejection":        runSwappedAddresses,
		"lookup-within-dial-timeout":       func(seed uint64) error { return runRollingRestart(seed, 5*time.Second) },
		"lookup-failure-forgets-addresses": runWithoutNameServer,
		"other-cluster-is-a-rejection":     func(seed uint64) error { return runOtherCluster(seed, "secret") },
		"fence-outlives-its-reason":        runLateFence,
		"sessions-expire-during-own-pause": runSharedPause,
		"disk-reader-demotes-all":          runLateConsumer,
	} {
		mutanttest.Search(t, name, 20, run)
	}
	mutanttest.Search(t, "batch-lost-taken-for-failed", 20, runBatchThroughFailover)
	mutanttest.Search(t, "batch-leaders-not-asked", 20, runBatchIsReady)
	mutanttest.Search(t, "recovery-overrules-quorum", 3, staleScenarios["running quorum"].run)
	mutanttest.Search(t, "recovery-followed-during-restart", 3, staleScenarios["rolling restart"].run)
	mutanttest.Search(t, "recovered-controller-remembered", 3, staleScenarios["follower returns to its controller"].run)
	mutanttest.Search(t, "rival-recoveries-link", 3, staleScenarios["two recoveries"].run)
	mutanttest.Search(t, "recovery-declares-quorum-lost", 3, staleScenarios["quorum declared lost"].run)
	mutanttest.Search(t, "survivor-stays-fenced", 3, staleScenarios["running survivor"].run)
	for bug, name := range map[string]string{
		"replacement-ignores-mounts":   "not mounted",
		"replacement-without-majority": "two replicas of three",
		"replacements-overlap":         "two at once",
		"replacement-ignores-holes":    "a replica with holes",
	} {
		mutanttest.Search(t, bug, 10, replacementCases[name].run)
	}
	mutanttest.Search(t, "lost-directory-stays-connected", 3, loseConnectedDirectory)
	for _, name := range []string{"shard-transaction-not-joined", "shard-old-coordinator-marks",
		"shard-marker-of-before-ends", "shard-join-survives-marker"} {
		mutanttest.Search(t, name, 1, runTransactionSteps)
	}
	mutanttest.Search(t, "volume-wal-snapshot-accepted", 1, startWithMismatchedVolumes)
	mutanttest.Search(t, "data-snapshot-accepted", 1, startWithMismatchedVolumes)
	mutanttest.Search(t, "volume-wal-token-ignored", 1, startWithMismatchedVolumes)
	mutanttest.Search(t, "volume-wal-pairing-not-atomic", 1, crashWhilePairing)
	mutanttest.Search(t, "segments-outrun-wal-position", 5, restoreWALJustBeforeACrash)
	mutanttest.Search(t, "volume-wal-space-ignored", 1, fillAndHangOneVolume)
	mutanttest.Search(t, "volume-wal-stall-ignored", 1, fillAndHangOneVolume)
	mutanttest.Search(t, "volume-wal-move-unsynced", 2, interruptMoves)
	mutanttest.Search(t, "volume-wal-move-oldest-first", 2, interruptMoves)
	mutanttest.Search(t, "volume-wal-move-unverified", 1, moveToAFaultyDisk)
}
