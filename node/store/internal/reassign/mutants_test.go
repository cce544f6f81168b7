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
	mutanttest.Search(t, "move-listed-is-born", 400, runLostMove)
	mutanttest.Search(t, "recovered-born-again", 400, runLostMove)
	mutanttest.Search(t, "recovered-stray-abandoned", 20, runStrayWithoutController)
	mutanttest.Search(t, "recovered-decision-forgotten", 400, runLostDecision)
	mutanttest.Search(t, "recovered-move-hides-stray", 400, runRepeatedLostMove)
	mutanttest.Search(t, "recovered-move-never-ends", 400, runRepeatedLostMove)
	mutanttest.Search(t, "recovered-fenced-copy-used", 20, runFencedSealedCopy)
	mutanttest.Search(t, "recovered-source-reopens", 400, func(seed uint64) error {
		return runIntervention(seedLostDecision + seed)
	})
	mutanttest.Search(t, "recovered-stray-fenced", 400, runSharedDestination)
	mutanttest.Search(t, "recovered-half-trusted", 400, runLostFence)
	mutanttest.Search(t, "recovered-empty-replica-votes", 400, runLostFence)
	mutanttest.Search(t, "recovered-loss-unreported", 400, runLostMove)
}
