//go:build mutants

package trial

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/internal/checks"
)

// TestMutantsOfNeighboursAreFound requires the invariant that each bug violates to detect it.
func TestMutantsOfNeighboursAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		check *checks.Check
	}{
		{"state-stops-every-holder", checks.O23},
		{"state-reserve-is-used-up", checks.O23},
		{"state-creator-not-stored", checks.O24},
		{"held-disk-refuses-no-queue", checks.O23},
		{"namespace-keeps-expired-records", checks.O23},
		{"budget-ignores-blocks", checks.O24},
		{"letters-copied-over-budget", checks.O23},
	} {
		mutanttest.Search(t, m.name, 40, func(seed uint64) error {
			if r := runAlone(procedureNeighbour, seed, Options{}); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}
