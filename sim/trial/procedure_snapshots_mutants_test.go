//go:build mutants

package trial

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/internal/checks"
)

// TestMutantsOfSnapshotsAreFound requires the invariant that each bug violates to detect it.
func TestMutantsOfSnapshotsAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		check *checks.Check
	}{
		{"replica-histories-not-compared", checks.H1},
		{"producer-ids-follow-snapshot", checks.H2},
	} {
		mutanttest.Search(t, m.name, 60, func(seed uint64) error {
			if r := Run(seed, Options{Plan: planWith(seed, 1, procedureSnapshots)}); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}
