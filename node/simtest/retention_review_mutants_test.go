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
