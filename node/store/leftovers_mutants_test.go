//go:build mutants

package store

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

func TestLeftoverMutants(t *testing.T) {
	mutanttest.Search(t, "leftover-waits-for-shard", 2, runEndlessRescue)
	mutanttest.Search(t, "leftover-waits-for-move", 2, runDeadDestination)
	mutanttest.Search(t, "verdict-awaits-lost-broker", 2, runVanishedPartition)
}
