//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfWrongClocksAreFound(t *testing.T) {
	mutanttest.Search(t, "horizon-by-voters-clock", 1, func(uint64) error { return compactWithVotersBehind() })
	mutanttest.Search(t, "snapshot-by-voters-clock", 1, func(uint64) error { return commitWithVotersBehind() })
	mutanttest.Search(t, "future-producers-stay", 1, func(uint64) error { return produceWithClockAhead() })
}
