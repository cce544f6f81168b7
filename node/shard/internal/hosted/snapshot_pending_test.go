package hosted

import (
	"testing"

	"millrace/node/shard/internal/entry"
	"millrace/partition"
)

// TestSnapshotSkipsUncommittedPrepare passes no hosted partitions, so a record that is not skipped panics.
func TestSnapshotSkipsUncommittedPrepare(t *testing.T) {
	id := partition.ID{Index: 1}
	committed := &entry.SnapshotPartition{Home: 7, ID: id, End: 2, LastStable: 2}
	pending := &PendingSnapshot{manifests: map[partition.ID]*entry.SnapshotPartition{id: committed}}
	prepare := func(start, end int64) *entry.Record {
		m := partition.Manifest{ID: id, LogStart: start, End: end, LastStable: end}
		return &entry.Record{Kind: entry.KindPrepare, Partition: id, Number: 7, Body: m.Encode(nil)}
	}
	for name, rec := range map[string]*entry.Record{"a later end": prepare(0, 107), "a later start": prepare(1, 2)} {
		if err := pending.applyMigration(rec, nil, 0); err != nil {
			t.Errorf("%s: got %v, want the record skipped", name, err)
		}
	}
	if preparesBeyond(prepare(0, 2), &committed.Manifest) {
		t.Error("got the snapshot's own prepare skipped, want it applied")
	}
}
