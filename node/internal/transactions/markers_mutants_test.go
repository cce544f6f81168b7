//go:build mutants

package transactions

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestBehindMutantsAreFound plants the bug of a coordinator that trusts stale metadata.
func TestBehindMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "txn-deleted-unproven", 1, sendWithStaleCatalog)
}

func TestOffsetMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "txn-offsets-get-partition-error", 5, runLateOffsets)
}
