package trial

import (
	"errors"
	"testing"
)

// TestReturnToSnapshots runs seeds until replicas of both partitions and metadata have diverged, and were discarded.
func TestReturnToSnapshots(t *testing.T) {
	const maxSeeds = 20
	partitions, metadata := 0, 0
	for seed := uint64(0); partitions == 0 || metadata == 0; seed++ {
		if seed == maxSeeds {
			t.Fatalf("%d seeds discarded partitions %d times and metadata %d times, want both", maxSeeds, partitions, metadata)
		}
		r := Run(seed, Options{Plan: planWith(seed, 1, procedureSnapshots)})
		if r.Err != nil && !errors.Is(r.Err, ErrEmpty) {
			t.Fatalf("seed %d: got %v, want no error", seed, r.Err)
		}
		partitions += r.Reached["(snapshots) diverged partitions"]
		metadata += r.Reached["(snapshots) diverged metadata"]
	}
}
