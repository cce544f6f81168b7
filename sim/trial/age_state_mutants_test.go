//go:build mutants

package trial

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
	"millrace/sim/internal/checks"
)

func TestMutantsOfOldStateAreFound(t *testing.T) {
	few, many := AgePlan{Ballast: ballastProducers, Amount: 1600}, AgePlan{Ballast: ballastProducers, Amount: 12_000}
	for _, m := range []struct {
		name  string
		check *checks.Check
		age   AgePlan
	}{
		{"checkpoint-rewrites-state", checks.A2, AgePlan{Ballast: ballastProducers, Amount: 5000}},
		{"sparse-segment-is-one-piece", checks.A2, AgePlan{Ballast: ballastCompacted, Amount: 200}},
		{"edit-omits-changed-producer", checks.A5, few},
		{"recent-producers-evicted", checks.A5, many},
		{"new-producers-never-refused", checks.A8, many},
		{"deletes-by-own-clock", checks.A9, few},
		{"expired-group-stays", checks.R3, AgePlan{Ballast: ballastProducers, Cycles: true}},
		{"expired-producers-unbounded", checks.R3, AgePlan{Ballast: ballastProducers, Cycles: true}},
	} {
		mutanttest.Search(t, m.name, 4, func(seed uint64) error {
			if r := runOld(seed, m.age); r.Check == m.check {
				return r.Err
			}
			return nil
		})
	}
}
