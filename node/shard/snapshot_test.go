package shard

import (
	"testing"

	"millrace/partition"
)

// TestSnapshotSkipsUncommittedPrepare passes no hosted partitions, so a record that is not skipped panics.
func TestSnapshotSkipsUncommittedPrepare(t *testing.T) {
	id := groupPartition(1)
	committed := &manifestPartition{home: 7, ID: id, End: 2, LastStable: 2}
	pending := &pendingSnapshot{manifests: map[partition.ID]*manifestPartition{id: committed}}
	prepare := func(start, end int64) *record {
		m := partition.Manifest{ID: id, LogStart: start, End: end, LastStable: end}
		return &record{kind: kindPrepare, partition: id, number: 7, command: m.Encode(nil)}
	}
	for name, rec := range map[string]*record{"a later end": prepare(0, 107), "a later start": prepare(1, 2)} {
		if err := pending.applyMigration(nil, rec, nil, 0); err != nil {
			t.Errorf("%s: got %v, want the record skipped", name, err)
		}
	}
	if preparesBeyond(prepare(0, 2), &committed.Manifest) {
		t.Error("got the snapshot's own prepare skipped, want it applied")
	}
}
