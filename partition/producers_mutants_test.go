//go:build mutants

package partition

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfNegativeIDsAreFound(t *testing.T) {
	mutanttest.Search(t, "negative-producer-corrupt", 1, func(uint64) error { return mutanttest.Failure(checkNegativeIDs) })
}

func TestMutantOfReusedSequencesIsFound(t *testing.T) {
	mutanttest.Search(t, "aborted-sequence-is-duplicate", 1, func(uint64) error {
		return mutanttest.Failure(checkReusedSequence)
	})
}
