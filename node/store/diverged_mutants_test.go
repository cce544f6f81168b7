//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestDivergenceMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "idle-commit-index-not-stored", 10, runLastRecord)
	mutanttest.Search(t, "unknown-shard-is-removed", 10, runLostShard)
}
