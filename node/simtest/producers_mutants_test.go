//go:build mutants

package simtest_test

import (
	"testing"

	"millrace/node/host/mutant/mutanttest"
)

// TestProducerMutantsAreFound plants the ways in which a replica may forget what it knows of idempotent producers.
func TestProducerMutantsAreFound(t *testing.T) {
	for _, name := range []string{"producers-not-restored", "producers-time-not-kept", "snapshot-without-producers",
		"shard-checkpoint-without-producers", "producers-window-of-four"} {
		mutanttest.Search(t, name, 8, func(seed uint64) error {
			_, err := runProducersWorld(seed)
			return err
		})
	}
}
