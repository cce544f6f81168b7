//go:build mutants

package recovery

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestNextMutants checks that the cases of TestNext detect planted bugs in NextAction.
func TestNextMutants(t *testing.T) {
	for _, name := range []string{"move-unseen-is-over", "move-dropped-at-decision"} {
		mutanttest.Search(t, name, 1, func(uint64) error { return mutanttest.Failure(checkNextAction) })
	}
}

func TestSurvivorMutants(t *testing.T) {
	mutanttest.Search(t, "fence-best-log-only", 1, func(uint64) error { return checkBestSurvivor() })
	mutanttest.Search(t, "recovery-omits-unfenced-shard", 1, func(uint64) error {
		return mutanttest.Failure(checkLostFenceStrands)
	})
}
