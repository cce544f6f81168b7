//go:build mutants

package shard

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestVotersMutants plants the promotion of a learner that has not caught up.
func TestVotersMutants(t *testing.T) {
	mutanttest.Search(t, "voter-before-caught-up", 1, func(uint64) error { return mutanttest.Failure(checkPromotions) })
}

// TestSealedMutants plants bugs that use a partition after its seal.
func TestSealedMutants(t *testing.T) {
	for _, name := range []string{"move-sealed-tells-end", "move-sealed-moves-start"} {
		mutanttest.Search(t, name, 1, func(uint64) error { return askSealed(t) })
	}
}
