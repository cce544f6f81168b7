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
	mutanttest.Search(t, "recovered-source-reopens", 20, runCancelledLostDecision)
	mutanttest.Search(t, "recovered-stray-fenced", 20, runLostEvacuation)
	mutanttest.Search(t, "recovered-half-trusted", 20, runLostEvacuationAndMove)
	mutanttest.Search(t, "recovered-empty-replica-votes", 20, runLostEvacuationAndMove)
	mutanttest.Search(t, "recovered-loss-unreported", 20, runCancelledLostDecision)
}
