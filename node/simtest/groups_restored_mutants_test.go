//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestRestoredOffsetsMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "restored-offsets-keep-their-age", 1, func(uint64) error { return runRestoredOffsets() })
}
