package shard

import (
	"slices"
	"strings"
	"testing"

	"millrace/net/wire"
	"millrace/partition"
	"millrace/partition/partitiontest"
)

// BenchmarkAppend appends one batch at a time to a shard of one replica, so each batch has an entry of its own. It is
// for counting allocations: the time is that of the disk.
func BenchmarkAppend(b *testing.B) {
	for name, bytes := range map[string]int{"small": 100, "staged": 128 << 10} {
		b.Run(name, func(b *testing.B) {
			h, s := startAlone(b)
			id, origin := partition.ID{Topic: [16]byte{1}}, NewOrigin(h.Tasks)
			done(b, h, s.Adopt(id, -1))
			original, err := partitiontest.Batch(partitiontest.Producer{}, strings.Repeat("x", bytes))
			if err != nil {
				b.Fatal(err)
			}
			produce := func() {
				client := ClientBatch{Partition: id, Batch: original, Acks: -1, Origin: origin}
				client.Batch.Bytes = slices.Clone(original.Bytes)
				if result := s.AppendFrom(&client).Get(); result.Error != wire.ErrNone {
					b.Fatalf("got %+v, want success", result)
				}
			}
			produce()
			if err := checkpointOne(h, s); err != nil { // the WAL refers only to segments that a checkpoint lists
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				produce()
			}
		})
	}
}
