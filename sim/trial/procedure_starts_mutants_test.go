//go:build mutants

package trial

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/internal/checks"
)

// TestMutantsOfStartsAreFound requires the invariant that each bug violates to detect it.
func TestMutantsOfStartsAreFound(t *testing.T) {
	for _, m := range []struct {
		name, procedure string
		check           *checks.Check
	}{
		{"started-copy-not-probed", procedureCopy, checks.O21},
		{"reverted-set-skipped", procedureDeclared, checks.O22},
		{"late-set-applied", procedureDeclared, checks.O22},
	} {
		mutanttest.Search(t, m.name, 10, func(seed uint64) error {
			if r := runAlone(m.procedure, seed, Options{}); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}
