package shard

import "testing"

// TestASnapshotIsWhole checks that a manifest keeps membership and migration state.
func TestASnapshotIsWhole(t *testing.T) {
	moving := partitionMeta{base: 7, home: 3, migration: Passage{Sealed, 5}}
	changed := manifest{members: []Member{{Replica: 1, Node: 1}, {Replica: 42, Node: 6}}}
	if m, err := decodeManifest(changed.encode()); err != nil || len(m.members) != 2 {
		t.Errorf("got %+v, %v; want 2 members", m, err)
	}
	moved := manifest{partitions: []manifestPartition{{partitionMeta: moving}}}
	if m, err := decodeManifest(moved.encode()); err != nil || m.partitions[0].partitionMeta != moving {
		t.Errorf("got %+v, %v; want migration state %+v", m, err, moving)
	}
}
