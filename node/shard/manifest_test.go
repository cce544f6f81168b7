package shard

import (
	"testing"

	"millrace/node/shard/internal/entry"
)

// TestASnapshotIsWhole checks that a manifest keeps membership and migration state.
func TestASnapshotIsWhole(t *testing.T) {
	moving := entry.PartitionMeta{Base: 7, Home: 3, Migration: Passage{Stage: Sealed, Number: 5}}
	changed := manifest{members: []Member{{Replica: 1, Node: 1}, {Replica: 42, Node: 6}}}
	if m, err := decodeManifest(changed.encode()); err != nil || len(m.members) != 2 {
		t.Errorf("got %+v, %v; want 2 members", m, err)
	}
	moved := manifest{Partitions: []entry.SnapshotPartition{{PartitionMeta: moving}}}
	if m, err := decodeManifest(moved.encode()); err != nil || m.Partitions[0].PartitionMeta != moving {
		t.Errorf("got %+v, %v; want migration state %+v", m, err, moving)
	}
}
