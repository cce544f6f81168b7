//go:build mutants

package trial

import (
	"errors"
	"strings"
	"testing"

	"millrace/node/host/mutant"
)

// TestMutantsOfACLsAreFound checks that the ACL workload detects planted bugs that show only when ACLs change.
func TestMutantsOfACLsAreFound(t *testing.T) {
	for _, m := range []struct {
		name  string
		nodes int
	}{{"metadata-not-filtered", 1}, {"fetch-session-keeps-rights", 1}, {"rights-cache-not-renewed", 1},
		{"answer-before-applied", 3}} {
		t.Run(m.name, func(t *testing.T) {
			mutant.Enable(m.name)
			defer mutant.Enable("")
			for seed := range uint64(40) {
				p := Generate(seed, m.nodes, featureACLs)
				r := Run(seed, Options{Plan: p})
				if r.Err == nil || errors.Is(r.Err, ErrEmpty) {
					continue
				}
				t.Logf("seed %d: %.300v", seed, r.Err)
				if !strings.Contains(r.Err.Error(), "the ACLs") {
					t.Errorf("got %.300v, want a violation of the ACLs", r.Err)
				}
				return
			}
			t.Error("all 40 seeds passed, want a violation of the ACLs")
		})
	}
}
