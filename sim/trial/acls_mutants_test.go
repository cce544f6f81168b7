//go:build mutants

package trial

import (
	"errors"
	"strings"
	"testing"

	"millrace/node/host/mutant"
	"millrace/sim"
)

// TestMutantsOfACLsAreFound plants bugs that only a client with changing rights meets.
func TestMutantsOfACLsAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		nodes int
	}{{"metadata-not-filtered", 1}, {"fetch-session-keeps-rights", 1}, {"rights-cache-not-renewed", 1}, {"answer-before-applied", 3}} {
		t.Run(m.name, func(t *testing.T) {
			mutant.Enable(m.name)
			defer mutant.Enable("")
			for seed := range uint64(40) {
				p := DrawNodes(seed, m.nodes)
				if p.Upgrade = nil; !p.hasActor(kindACLs) {
					addACLs(sim.NewDraws(seed, "rights"), p)
				}
				r := Run(seed, Options{Plan: p})
				if r.Err == nil || errors.Is(r.Err, ErrEmpty) {
					continue
				}
				if t.Logf("seed %d: %.300v", seed, r.Err); !strings.Contains(r.Err.Error(), "the ACLs") {
					t.Error("another check found it")
				}
				return
			}
			t.Error("nobody noticed")
		})
	}
}
