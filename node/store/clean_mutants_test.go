//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsOfCompactionSpaceAreFound(t *testing.T) {
	mutanttest.Search(t, "compaction-in-one-step", 1, compactInFewSegments)
	mutanttest.Search(t, "compaction-stops-producers", 1, compactBesideAProducer)
	mutanttest.Search(t, "compaction-ignores-reserve", 1, compactWithoutSpace)
}
