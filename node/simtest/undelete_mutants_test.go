//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestUndeleteMutants plants the bugs of restorable and protected topics.
func TestUndeleteMutants(t *testing.T) {
	for _, name := range []string{
		"deleted-topic-dropped", "deleted-topic-not-in-checkpoint", "deleted-topic-purged-early", "purged-topic-keeps-files",
		"deleted-topic-without-marker", "deleted-topic-loses-offsets", "protected-topic-deleted",
	} {
		mutanttest.Search(t, name, 6, runUndelete)
	}
}
