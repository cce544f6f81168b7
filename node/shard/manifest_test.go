package shard

import (
	"testing"

	"millrace/internal/base/level"
)

// TestASnapshotIsWholeAtEveryLevel checks that a manifest keeps membership and migration state even if the leader's
// recorded feature level lags behind the cluster's.
func TestASnapshotIsWholeAtEveryLevel(t *testing.T) {
	moving := partitionMeta{base: 7, home: 3, migration: Passage{Sealed, 5}}
	for at := level.One; at <= level.Newest; at++ {
		changed := manifest{members: []Member{{Replica: 1, Node: 1}, {Replica: 42, Node: 6}}}
		if m, err := decodeManifest(changed.encode(at), level.Newest); err != nil || len(m.members) != 2 {
			t.Errorf("level %d: got %+v, %v; want 2 members", at, m, err)
		}
		moved := manifest{partitions: []manifestPartition{{partitionMeta: moving}}}
		if m, err := decodeManifest(moved.encode(at), level.Newest); err != nil || m.partitions[0].partitionMeta != moving {
			t.Errorf("level %d: got %+v, %v; want migration state %+v", at, m, err, moving)
		}
	}
	plain := manifest{partitions: []manifestPartition{{base: 7}}}
	if _, err := decodeManifest(plain.encode(level.One), level.One); err != nil {
		t.Errorf("decoding at level 1: got %v, want no error", err)
	}
}
