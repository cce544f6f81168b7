//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound plants bugs that the trial hardly ever meets.
func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "group-read-unconfirmed", 200, func(seed uint64) error {
		_, err := runGroupWorld(seed, 3)
		return err
	})
	mutanttest.Search(t, "coordinator-refuses-unproven", 200, runDeposedCoordinator)
}
