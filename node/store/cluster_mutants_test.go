//go:build mutants

package store

import (
	"testing"

	"millrace/node/host"
	"millrace/node/host/mutant/mutanttest"
)

// TestClusterMutantsAreFound enables each planted bug in turn, and checks that its scenario fails.
func TestClusterMutantsAreFound(t *testing.T) {
	scripted := func(script func(*clusterWorld, host.Host) error) func(uint64) error {
		return func(seed uint64) error {
			c := newClusterWorld(seed, 3, clusterLimit)
			c.options = shortTimeouts
			return c.drive(func(h host.Host) error { return script(c, h) })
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
		{"reserve-not-used", runReserve, 0},
		{"full-disk-announced-once", runMissedFullDisk, 0},
		{"wiped-node-votes", scripted((*clusterWorld).refusals), 0},
		{"refused-copy-forgotten", func(seed uint64) error { return withOldCopy(seed, 1, (*clusterWorld).staysRefused) }, 0},
		{"fence-at-takeover", scripted((*clusterWorld).failover), 0},
		{"older-announcement-wins", runStorm, 0},
		{"woken-clock-stands", scripted((*clusterWorld).quiesceRepeatedly), 0},
		{"stranger-dropped-unproven", runStorm, 0},
		{"fence-keeps-lost-source", runLostSource, 0},
		{"move-unproven-leader", runLateLeader, 0},
		{"move-listed-is-born", runLostMove, 0},
		{"move-tombstones-go", runTombstoneUnderWay, 0},
		{"orphan-tail-dropped", runUncleanReturn, 0},
		{"orphan-removed-at-start", runUncleanReturn, 0},
		{"orphan-gaps-ignored", runGivenUpHoles, 0},
		{"orphan-dropped-by-snapshot", runOrphanedBySnapshot, 0},
		{"orphan-overwritten", runForgottenPartition, 0},
		{"grant-released-with-holes", runPairHoles, 0},
		{"stale-of-two-called-clean", runStaleOfTwo, 0},
		{"recovered-grant-trusted", runPairRecovered, 0},
		{"last-member-never-leads", runLastMemberRestart, 0},
		{"recovered-born-again", runLostMove, 0},
		{"recovered-stray-abandoned", runLostMove, 0},
		{"recovered-decision-forgotten", runLostDecision, 0},
		{"recovered-move-hides-stray", runRepeatedLostMove, 0},
		{"recovered-move-never-ends", runRepeatedLostMove, 0},
		{"recovered-fenced-copy-used", runBriefReturn, 0},
		{"recovered-source-reopens", runIntervention, seedLostDecision},
		{"recovered-stray-fenced", runSharedDestination, 0},
		{"recovered-half-trusted", runLostFence, 0},
		{"recovered-empty-replica-votes", runLostFence, 0},
		{"recovered-removal-forgotten", func(uint64) error { return checkRemovalAfterRestart() }, 0},
		{"recovered-loss-unreported", runLostMove, 0},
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
		{"partial-mesh-below-level", runFullMeshAtLevelSix, 0},
		{"founders-ignore-survivor", runEmptiedFounders, 0},
		{"pinned-peers-create-cluster", runAllPinnedAndEmpty, 0},
		{"unclean-election-takes-shard", runElectOnePartition, 0},
		{"topic-created-twice", func(seed uint64) error { return loseCreationResponse(seed, true) }, 0},
		{"change-waits-for-a-lost-answer", runOutcomeLost, 0},
		{"failed-log-unheard", runFailedMark, 0},
		{"moved-vote-told-early", loseAfterMovedVote, 0},
	} {
		mutanttest.Search(t, m.name, 400, func(seed uint64) error { return m.run(m.first + seed) })
	}
}
