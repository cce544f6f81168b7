//go:build mutants

package commit

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestMutantsBySeeds(t *testing.T) {
	for _, name := range []string{"table-property-only", "table-summary-only", "table-deleted-after-conflict"} {
		mutanttest.Search(t, name, 20, func(seed uint64) error {
			return mutanttest.Failure(func(t testing.TB) { runSeed(t, seed, &Work{}) })
		})
	}
}

func TestMutantsByScripts(t *testing.T) {
	search := func(name string, script func(*fixture)) {
		mutanttest.Search(t, name, 1, func(uint64) error {
			return mutanttest.Failure(func(t testing.TB) { script(newFixture(t)) })
		})
	}
	search("table-descent-assumed", unknownPosition)
	search("table-absent-means-failed", func(f *fixture) { unknownOutcomes(f.TB) })
	search("table-tagged-files-deleted", expiryKeeps)
	search("table-inherited-files-deleted", inheritedSnapshotsStay)
	search("table-merge-ignores-deletes", filesWithDeletes)
}
