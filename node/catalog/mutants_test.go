//go:build mutants

package catalog

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfLongNamesAreFound(t *testing.T) {
	mutanttest.Search(t, "record-key-too-long", 1, func(uint64) error { return mutanttest.Failure(checkLongNames) })
}

func TestMutantsOfLanesAreFound(t *testing.T) {
	for _, name := range []string{"spread-replaces-reassignment", "spread-into-own-shard"} {
		mutanttest.Search(t, name, 1, func(uint64) error { return mutanttest.Failure(checkStaleSpread) })
	}
}

func TestMutantsOfTheShardIndexAreFound(t *testing.T) {
	mutanttest.Search(t, "shard-index-unsorted", 1, func(uint64) error { return mutanttest.Failure(checkRestoredImage) })
}
