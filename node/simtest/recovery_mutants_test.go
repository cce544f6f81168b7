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
