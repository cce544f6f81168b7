package tables

import (
	"math/rand/v2"
	"testing"

	"millrace/internal/backend/parquetfile"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

func TestFileSetLimits(t *testing.T) {
	const valueBytes = 10 << 10
	for _, c := range []struct {
		name                      string
		days, memory, least, most int64
	}{
		{"memory of a writer", 1, 4 << 20, 200, 410},
		{"memory of copied records", 20, 4 << 20, 200, 410},
		{"files", 1000, 4 << 20, 30, 30},
		{"a writer that exceeds the memory when empty", 1, 1, 100, 103},
	} {
		t.Run(c.name, func(t *testing.T) {
			schema := tabledata.BaseSchema()
			converter, err := tabledata.NewConverter(tabledata.Layout{Schema: schema}, tabledata.Options{})
			if err != nil {
				t.Fatal(err)
			}
			set := &fileSet{encoder: parquetfile.Files{}, schema: schema, converter: converter, transform: iceberg.Day, maxMemory: c.memory, maxFiles: 30}
			random, r := rand.NewChaCha8([32]byte{}), tabledata.Record{Value: make([]byte, valueBytes)}
			for ; r.Offset <= c.most; r.Offset++ {
				_, _ = random.Read(r.Value)
				r.Timestamp = r.Offset % c.days * 86_400_000
				if taken, err := set.add(&r); err != nil {
					t.Fatal(err)
				} else if !taken {
					break
				}
			}
			var rows, size int64
			for _, f := range set.files {
				_, info, err := set.finish(f)
				if err != nil {
					t.Fatal(err)
				}
				rows, size = rows+info.Rows, size+info.Bytes
			}
			if rows != r.Offset || rows < c.least || rows > c.most || size < rows*valueBytes {
				t.Errorf("got %d rows in %d bytes for %d records, want %d to %d distinct rows", rows, size, r.Offset, c.least, c.most)
			}
		})
	}
}
