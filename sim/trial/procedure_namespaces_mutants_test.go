//go:build mutants

package trial

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/internal/checks"
)

// TestMutantsOfNamespacesAreFound requires the invariant that each bug violates to detect it.
func TestMutantsOfNamespacesAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		check *checks.Check
	}{
		{"budget-surveyed-rarely", checks.O18},
		{"budget-ignores-absent-replicas", checks.O18},
		{"budget-verdict-never-eased", checks.O19},
		{"budget-refuses-stored-batch", checks.O19},
		{"limits-checked-before-proposal", checks.O20},
	} {
		mutanttest.Search(t, m.name, 40, func(seed uint64) error {
			if r := runAlone(procedureNamespaces, seed, Options{}); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}
