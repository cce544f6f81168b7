//go:build mutants

package cleaning_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound enables planted bugs in turn, and checks that their scenarios fail.
func TestMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "compaction-in-one-step", 1, compactInFewSegments)
	mutanttest.Search(t, "compaction-stops-producers", 1, compactBesideAProducer)
	mutanttest.Search(t, "compaction-ignores-reserve", 1, compactWithoutSpace)
}
