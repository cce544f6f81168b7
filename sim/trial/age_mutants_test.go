//go:build mutants

package trial

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/internal/checks"
)

// TestMutantsOfOldClustersAreFound requires each check to detect its bug, with all exemptions in effect.
func TestMutantsOfOldClustersAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		check *checks.Check
	}{
		{"move-seals-before-copy", checks.A1},
		{"move-seals-long-tail", checks.A1},
		{"move-state-follows-seal", checks.A1},
		{"checkpoint-reads-all-segments", checks.A2},
		{"repair-waits-for-large-copy", checks.A3},
		{"move-stops-at-large-epoch", checks.A4},
		{"sequence-does-not-wrap", checks.A5},
		{"scrub-runs-on-first-day-only", checks.A6},
		{"hidden-lag-not-counted", checks.A7},
	} {
		mutanttest.Search(t, m.name, 10, func(seed uint64) error {
			if r := runOld(seed, drawnAge(seed)); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}
