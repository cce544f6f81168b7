//go:build mutants

package wal_test

import (
	"slices"
	"strings"
	"testing"

	"millrace/node/host/mutant"
	"millrace/node/host/mutant/mutanttest"
	"millrace/sim"
)

// TestMutants checks that the workload of TestCrashes detects every bug planted in this package, without the
// help of invariant checks. Bugs that too few seeds reach, or that lose no data, have scripted tests.
func TestMutants(t *testing.T) {
	const scripted = "wal-truncation-not-persisted"
	mutanttest.Search(t, scripted, 1, func(uint64) error {
		w := newFixture(t)
		return mutanttest.Failure(func(probe testing.TB) {
			w.t = probe
			truncationOutlivesItsFile(w, 2)
		})
	})
	const wasteful = "wal-relocation-writes-empty-groups"
	mutanttest.Search(t, wasteful, 1, relocateInSmallLog)
	const pinned = "wal-stays-full"
	mutanttest.Search(t, pinned, 1, fillBesidePinnedFile)
	elsewhere := []string{scripted, wasteful, pinned, "volume-wal-move-oldest-first"} // node/store tests the last one
	for _, m := range mutant.All() {
		if m.Package != "wal" || slices.Contains(elsewhere, m.Name) {
			continue
		}
		t.Run(m.Name, func(t *testing.T) {
			mutant.Enable(m.Name)
			defer mutant.Enable("")
			for seed := range uint64(500) {
				if err := crashes(seed, sim.Options{SkipInvariants: true}); err != nil {
					first, _, _ := strings.Cut(err.Error(), "\n")
					t.Logf("seed %d: %v", seed, first)
					return
				}
			}
			t.Fatal("all 500 seeds passed, want the planted bug to fail one")
		})
	}
}
