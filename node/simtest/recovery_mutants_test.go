//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestRetentionReviewMutants(t *testing.T) {
	for _, deletion := range []string{"retention", "compaction"} {
		mutanttest.Search(t, "recovered-configs-delete", 1, func(uint64) error { return runReview(deletion) })
	}
}

func TestCopyObjectMutants(t *testing.T) {
	for _, name := range []string{"copy-objects-unpinned", "unlisted-replica-unpinned", "absent-copy-unpinned"} {
		mutanttest.Search(t, name, 1, func(uint64) error { return runCopyObjects(true) })
	}
}

func TestReplacedObjectMutants(t *testing.T) {
	mutanttest.Search(t, "replaced-objects-unpinned", 1, func(uint64) error { return runMissedMerge(recoverFromStale) })
}

func TestStoreMutants(t *testing.T) {
	for name, scenario := range map[string]string{
		"full-bucket-stays-full":    "a full bucket frees itself",
		"free-ignores-pins":         "free spares a backup",
		"unlisted-object-unnoticed": "unlisted decisions",
		"claim-returns-early":       "a claim awaits the lists",
	} {
		mutanttest.Search(t, name, 1, func(uint64) error { return runStoreCase(scenario) })
	}
}

func TestDeletionPolicyMutants(t *testing.T) {
	mutanttest.Search(t, "mirror-compacts-unconfirmed", 1, runSourceStopsCompacting)
	for name := range missedChanges {
		mutanttest.Search(t, "deletion-unconfirmed", 1, func(uint64) error { return runMissedChange(name) })
	}
}
