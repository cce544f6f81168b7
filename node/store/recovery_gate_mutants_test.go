//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestRecoveryGateMutantsAreFound(t *testing.T) {
	mutanttest.Search(t, "recovery-overrules-quorum", 3, staleScenarios["running quorum"].run)
	mutanttest.Search(t, "recovery-followed-during-restart", 3, staleScenarios["rolling restart"].run)
	mutanttest.Search(t, "recovered-controller-remembered", 3, staleScenarios["follower returns to its controller"].run)
	mutanttest.Search(t, "rival-recoveries-link", 3, staleScenarios["two recoveries"].run)
	mutanttest.Search(t, "recovery-declares-quorum-lost", 3, staleScenarios["quorum declared lost"].run)
	mutanttest.Search(t, "survivor-stays-fenced", 3, staleScenarios["running survivor"].run)
}
