//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestRightsMutantsAreFound plants the bugs of brokers that go by old rights, or by none.
func TestRightsMutantsAreFound(t *testing.T) {
	for _, name := range []string{"metadata-not-filtered", "fetch-session-keeps-rights", "long-poll-not-checked-again", "rights-cache-not-renewed", "answer-before-applied"} {
		mutanttest.Search(t, name, 20, runRights)
	}
}

func TestGroupPrincipalMutantsAreFound(t *testing.T) {
	for _, name := range []string{"groups-lost-at-reauth", "delegation-token-escapes-groups"} {
		mutanttest.Search(t, name, 2, runGroupPrincipals)
	}
}
