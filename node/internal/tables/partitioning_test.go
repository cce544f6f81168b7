package tables

import (
	"math"
	"testing"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

func TestPartitionValueMustNotOverflow(t *testing.T) {
	for _, c := range []struct {
		transform string
		kind      iceberg.Kind
		value     int64
		refused   bool
	}{
		{"truncate[10]", iceberg.Long, math.MinInt64, true},
		{"truncate[10]", iceberg.Int, math.MinInt32, true},
		{"truncate[10]", iceberg.Long, math.MinInt64 + 8, false},
		{"bucket[10]", iceberg.Long, math.MinInt64, false},
		{iceberg.Hour, iceberg.Timestamp, math.MaxInt64, true},
		{iceberg.Hour, iceberg.Timestamp, -1, false},
	} {
		schema := iceberg.Schema{Fields: []iceberg.Field{{ID: 1, Name: "n", Type: iceberg.Type{Kind: c.kind}}}}
		p, err := newPartitioner(&iceberg.PartitionSpec{Fields: []iceberg.PartitionField{{SourceID: 1, Transform: c.transform}}}, schema)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.place(tabledata.Row{tabledata.IntValue(c.value)}); (err != nil) != c.refused {
			t.Errorf("%s of %d: got %v, want a refusal: %t", c.transform, c.value, err, c.refused)
		}
	}
}
