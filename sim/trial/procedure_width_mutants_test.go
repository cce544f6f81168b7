//go:build mutants

package trial

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/internal/checks"
)

// TestMutantsOfManyPartitionsAreFound requires the invariant that each bug violates to detect it.
func TestMutantsOfManyPartitionsAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		check *checks.Check
	}{
		{"shard-waits-for-writers", checks.P11},
		{"writer-queue-unlimited", checks.P12},
		{"shard-unapplied-unlimited", checks.P12},
		{"stalled-writers-keep-leading", checks.P13},
	} {
		mutanttest.Search(t, m.name, 10, func(seed uint64) error {
			if r := runAlone(procedureWidth, seed, Options{}); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}
