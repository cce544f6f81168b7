//go:build mutants

package store

import (
	"testing"
	"time"

	"millrace/node/host/mutant/mutanttest"
)

// TestEvidenceMutantsAreFound plants reactions to evidence that is too weak, too old, or about another broker.
func TestEvidenceMutantsAreFound(t *testing.T) {
	for name, run := range map[string]func(seed uint64) error{
		"wrong-node-is-a-rejection":        runSwappedAddresses,
		"lookup-within-dial-timeout":       func(seed uint64) error { return runRollingRestart(seed, 5*time.Second) },
		"lookup-failure-forgets-addresses": runWithoutNameServer,
		"other-cluster-is-a-rejection":     func(seed uint64) error { return runOtherCluster(seed, "secret") },
		"rescue-on-any-fence":              runShortAbsencesWithoutGrants,
		"fence-outlives-its-reason":        runLateFence,
		"sessions-expire-during-own-pause": runSharedPause,
		"disk-shared-stall-withdraws":      runSharedStall,
		"disk-reader-demotes-all":          runLateConsumer,
	} {
		mutanttest.Search(t, name, 20, run)
	}
}
