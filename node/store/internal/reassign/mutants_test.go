//go:build mutants

package reassign_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound enables planted bugs in turn, and checks that their scenarios fail.
func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "move-unproven-leader", 400, runLateLeader)
	mutanttest.Search(t, "move-tombstones-go", 400, runTombstoneUnderWay)
	mutanttest.Search(t, "move-overwrites-newer-config", 1, changeConfigWhileMoverSettles)
}
