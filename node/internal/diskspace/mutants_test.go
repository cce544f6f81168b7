//go:build mutants

package diskspace_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound enables planted bugs in turn, and checks that their scenarios fail.
func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "reserve-not-used", 400, runReserve)
	mutanttest.Search(t, "inodes-pending-not-counted", 4, overcommitFollower)
	mutanttest.Search(t, "inodes-rolls-unlimited", 4, rollUntilInodesRunOut)
}
