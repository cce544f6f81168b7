//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfBatchesAreFound(t *testing.T) {
	mutanttest.Search(t, "batch-lost-taken-for-failed", 20, runBatchThroughFailover)
	mutanttest.Search(t, "batch-leaders-not-asked", 20, runBatchIsReady)
}
