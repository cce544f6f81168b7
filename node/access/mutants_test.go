//go:build mutants

package access

import (
	"testing"

	"pgregory.net/rapid"

	"millrace/node/host/mutant/mutanttest"
)

// TestMutantsAreFound plants the bugs of the rule; the comparison with the model must find each.
func TestMutantsAreFound(t *testing.T) {
	for _, name := range []string{"deny-after-allow", "prefix-length-forgotten", "group-with-acls-skipped", "unknown-groups-are-none"} {
		mutanttest.Search(t, name, 20, func(seed uint64) error {
			return mutanttest.PropertyFailure(seed, func(t testing.TB) { rapid.Check(t, decideAsModel) })
		})
	}
}
