//go:build mutants

package rescue_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound enables planted bugs in turn, and checks that their scenarios fail.
func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "unclean-election-takes-shard", 400, runElectOnePartition)
	mutanttest.Search(t, "leftover-waits-for-shard", 2, runEndlessRescue)
	mutanttest.Search(t, "leftover-waits-for-move", 2, runDeadDestination)
	mutanttest.Search(t, "verdict-awaits-lost-broker", 2, runVanishedPartition)
	mutanttest.Search(t, "announcement-never-lapses", 3, runStoppedFollower)
	mutanttest.Search(t, "disk-stalled-sends-heartbeats", 3, runStalledFollower)
}
