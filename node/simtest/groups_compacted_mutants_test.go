//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestOffsetsTopicMutants plants what would be wrong in the compaction of committed offsets; a few seeds must show it.
func TestOffsetsTopicMutants(t *testing.T) {
	mutanttest.Search(t, "compaction-keeps-older", 8, func(seed uint64) error {
		_, err := runOffsetsWorld(seed, 3)
		return err
	})
}
