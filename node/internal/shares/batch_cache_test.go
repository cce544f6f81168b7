package shares

import (
	"testing"

	"millrace/node/internal/share"
	"millrace/partition/batch"
)

// TestKeysInManyBatchesTakeTurns delivers one record of each batch in turn. Together the batches are larger than the cache.
func TestKeysInManyBatchesTakeTurns(t *testing.T) {
	const batches, records, size = 100, 900, 1000
	contents := make([]batch.Record, records)
	for i := range contents {
		contents[i].Value = make([]byte, size)
	}
	encoded, err := batch.Encode(nil, batch.Header{}, contents, nil)
	if err != nil {
		t.Fatal(err)
	}
	read, _ := batch.Read(encoded, nil, 0)
	all, _ := read.Split(partBytes, partRecords)
	var c batchCache
	loads := 0
	for offset := range int64(records) {
		for i := range int32(batches) {
			key, spans := batchKey{header: *read.Header()}, []share.Span{{First: offset, End: offset + 1}}
			key.partition.Index = i
			parts, _ := c.get(key, spans)
			if parts == nil {
				loads++
				parts = c.add(key, all, nil, spans)
			}
			got, err := batch.ReadParts(&key.header, parts).Select(records, nil, func(at, _ int64) bool { return at == offset })
			if len(parts) != 1 || len(got) < size || err != nil {
				t.Fatalf("offset %d: got %d bytes from %d parts and %v, want its record from one part", offset, len(got), len(parts), err)
			}
		}
	}
	if bytes := c.used.bytes + c.spare.bytes; loads > batches*len(all) || bytes > maxCachedBytes {
		t.Errorf("got %d loads and %d bytes, want at most one load for each of %d parts, and %d bytes", loads, bytes, batches*len(all), maxCachedBytes)
	}
	c.memory = 256 << 20
	c.evict()
	if bytes := c.used.bytes + c.spare.bytes; bytes > 16<<20 {
		t.Errorf("with a memory limit of 256 MiB: got %d bytes, want at most 16 MiB", bytes)
	}
}
