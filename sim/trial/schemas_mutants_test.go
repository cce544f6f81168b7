//go:build mutants

package trial

import (
	"errors"
	"strings"
	"testing"

	"millrace/node/host/mutant"
	"millrace/sim"
)

// TestMutantsOfSchemasAreFound plants the bugs of the Schema Registry and of conditional produce.
func TestMutantsOfSchemasAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		nodes int
	}{
		{"expect-not-compared", 1}, {"empty-is-no-deletion", 1}, {"id-given-again", 1}, {"not-found-without-read", 5},
		{"id-given-again-after-loss", 5}, {"expect-kept-over-term", 3}, {"schema-write-not-recognized", 3},
	} {
		t.Run(m.name, func(t *testing.T) {
			defer mutant.Enable("")
			for seed, runs := uint64(1), 0; runs < 60; runs++ {
				p := schemasPlan(seed, m.nodes)
				seed = p.Seed + 1
				mutant.Enable(m.name)
				r := Run(p.Seed, Options{Plan: p})
				if r.Err == nil || errors.Is(r.Err, ErrEmpty) {
					continue
				}
				t.Logf("run %d, seed %d: %.120q", runs, p.Seed, r.Err)
				text := r.Err.Error()
				// A bug that refuses every write stalls the clients. That does not test the checks, so the search continues.
				stalled := strings.HasPrefix(text, "no progress: ") || errors.Is(r.Err, sim.ErrLivelock)
				if !stalled && !strings.Contains(text, "schema registry: ") && !strings.Contains(text, "conditional produce: ") {
					t.Errorf("got %.300v, want a schema registry or conditional produce violation", r.Err)
				}
				mutant.Enable("")
				if r := Run(p.Seed, Options{Plan: p}); r.Err != nil && !errors.Is(r.Err, ErrEmpty) {
					t.Errorf("without the bug: got %v, want no error", r.Err)
				}
				if !stalled {
					return
				}
			}
			t.Error("all 60 runs passed or stalled, want a violation")
		})
	}
}
