//go:build mutants

package shard

import (
	"testing"

	"millrace/node/host/mutant"
	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound plants this package's bugs that whole-cluster simulations do not detect. Each must cause a
// failure that a client can observe. Package store tests those that need all shards of a node.
func TestMutantsAreFound(t *testing.T) {
	const seeds = 300
	undisturbed := func() error {
		return inGroups(smallChunks, func(s *scripted) error { return returnToChunks(s, func(*scripted, *groupNode) {}) })
	}
	scripts := map[string]func() error{
		"replica-lost-snapshot-not-sent-again": func() error { return inGroups(smallLog, loseSnapshot) },
		"replica-chunks-in-order-of-arrival":   undisturbed,
		"replica-eviction-not-in-checkpoint":   func() error { return inGroups(smallLog, evictHalf) },
		"replica-retirement-not-recorded":      func() error { return inGroups(nil, loseLog) },
		"window-never-probed":                  func() error { return inGroups(smallWindow, fillWindow) },
		"fence-forgotten":                      func() error { return inGroups(nil, keepPromise) },
		"shard-cut-off-leader-rests":           func() error { return inGroups(noCheckpoints, cutOffAtRest) },
		"shard-retention-at-rest":              func() error { return inGroups(noCheckpoints, retainAtRest) },
		"shard-stale-incomplete-kept":          func() error { return inGroups(noCheckpoints, reportIncompleteLate) },
		"deposed-leader-judges-deletion":       func() error { return inGroups(nil, deleteAtDeposed) },
		"fenced-replica-spins":                 func() error { return inGroups(stagingOptions, finishWithHungReads) },
		"shard-duplicate-with-too-few-copies":  func() error { return inGroups(threeCopies, retryWithTwoCopies) },
		"shard-import-manifest-unchecked":      func() error { return inGroups(nil, importInvalidManifests) },
		"shard-import-splices-histories":       func() error { return inGroups(nil, importHistories) },
		"shard-unreadable-entry-stalls":        func() error { return inGroups(stagingOptions, leadWithUnreadableEntry) },
		"shard-lost-import-vacant":             func() error { return inGroups(stagingOptions, loseImport) },
		"shard-unwritten-unlimited":            func() error { return inGroups(smallBudget, exhaustBudget) },
		"shard-unwritten-payload-released":     func() error { return inGroupsOf(5, nil, feedFollowerDuringStall) },
		"shard-acks-one-without-disk":          func() error { return inGroups(nil, commitDuringStall) },
		"shard-capture-before-disk":            func() error { return inGroups(noCheckpoints, captureDuringStall) },
		"shard-follower-not-awaited":           func() error { return inGroups(shortWindow, overloadSlowerFollower) },
		"shard-slow-follower-awaited":          func() error { return inGroups(shortWindow, overloadSlowFollower) },
		"shard-retention-overtakes-follower":   func() error { return inGroups(shortRetention, retainWhileFollowerLags) },
		"shard-no-preload":                     func() error { return inGroups(stagingOptions, stallAfterRestart) },
		"shard-partial-apply-unreported":       func() error { return inGroups(stagingOptions, applyPartially) },
		"shard-unapplied-unlimited":            func() error { return inGroups(tightInflight, hangFollowersReads) },
		"shard-marker-with-too-few-copies":     func() error { return inGroups(threeCopies, repeatMarkerWithTwoCopies) },
		"shard-deposed-awaits-copies":          func() error { return inGroups(threeCopies, commitUnderNextLeader) },
		"shard-dropped-seal-blocks":            func() error { return inGroups(nil, dropSeal) },
		"shard-refuses-at-truncation":          func() error { return overwriteEntry(true) },
		"shard-deposed-judges-sequences":       func() error { return inGroups(nil, followToDeposed) },
		"outdated-ticket-is-fatal":             func() error { return inGroups(nil, transactAtDeposed) },
		"shard-joins-survive-step-down":        func() error { return inGroups(nil, leadTransactionsAgain) },
	}
	for _, m := range mutant.All() {
		if script := scripts[m.Name]; script != nil && m.UnitTest {
			mutanttest.Search(t, m.Name, seeds, func(uint64) error { return script() })
		}
	}
	mutanttest.Search(t, "replica-payload-missing-but-stepped", seeds, func(seed uint64) error { return runGroup(seed, nil) })
}
