//go:build mutants

package repair_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound enables planted bugs in turn, and checks that their scenarios fail.
func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "scrub-restarts-from-the-beginning", 1, continueScrub)
	mutanttest.Search(t, "fence-keeps-lost-source", 400, runLostSource)
	mutanttest.Search(t, "orphan-tail-dropped", 400, runUncleanReturn)
	mutanttest.Search(t, "orphan-removed-at-start", 400, runUncleanReturn)
	mutanttest.Search(t, "orphan-gaps-ignored", 400, runGivenUpHoles)
	mutanttest.Search(t, "orphan-dropped-by-snapshot", 400, runOrphanedBySnapshot)
	mutanttest.Search(t, "orphan-overwritten", 400, runForgottenPartition)
}
