//go:build mutants

package repair_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound enables planted bugs in turn, and checks that their scenarios fail.
func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "scrub-restarts-from-the-beginning", 1, continueScrub)
}
