//go:build mutants

package trial

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/internal/checks"
)

// TestMutantsOfRecoveryAreFound requires the invariant that each bug violates to detect it.
func TestMutantsOfRecoveryAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		check *checks.Check
	}{
		{"recovery-gives-up-unnamed", checks.E2},
		{"recovery-overrules-quorum", checks.E3},
		{"recovery-ignores-newest-copy", checks.E2},
		{"survivor-stays-fenced", checks.E4},
		{"recovered-configs-delete", checks.E1},
		{"orphan-of-lost-topic-deleted", checks.E1},
		{"orphan-of-lost-partition-deleted", checks.E1},
		{"orphan-of-loss-deleted", checks.E1},
		{"orphan-compared-by-offset", checks.E1},
		{"orphan-tail-dropped", checks.E1},
		{"orphan-of-every-move-kept", checks.E6},
	} {
		mutanttest.Search(t, m.name, 1000, func(seed uint64) error {
			if r := runAlone(procedureMistakes, seed, Options{}); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}
