package parquetfile

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

func clicks(n int) (iceberg.Schema, []tabledata.Row) {
	long, str := typeOf(iceberg.Long), typeOf(iceberg.String)
	schema := schemaOf(required(1, long), optional(2, str), optional(3, str), optional(4, long), optional(5, str))
	random, rows := rand.New(rand.NewPCG(1, 2)), make([]tabledata.Row, n)
	for i := range rows {
		rows[i] = tabledata.Row{integer(int64(i)), text(fmt.Sprintf("https://shop.example/products/%d", random.IntN(500)*7919)),
			text(fmt.Sprint("Mozilla/5.0 (X11; Linux x86_64) Firefox/", random.IntN(20))), integer(int64(200 + random.IntN(5))),
			text(fmt.Sprintf("%08x", random.Uint32()))}
	}
	return schema, rows
}

func TestRepeatedValuesGetDictionaries(t *testing.T) {
	schema, rows := clicks(5000)
	file, _ := finish(t, newWriter(t, schema), rows...)
	expectRows(t, file, schema, rows...)
	f, err := parquet.OpenFile(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []bool{false, true, true, true, false} {
		if got := f.Metadata().RowGroups[0].Columns[i].MetaData.DictionaryPageOffset != 0; got != want {
			t.Errorf("column %d: got a dictionary: %t, want %t", i, got, want)
		}
	}
}

func TestDictionaryIsBoundedIfTheSampleMisleads(t *testing.T) {
	schema := schemaOf(optional(1, typeOf(iceberg.String)))
	var rows []tabledata.Row
	for i := range 10_000 {
		rows = append(rows, tabledata.Row{text(fmt.Sprint(max(i, sampleRows), strings.Repeat("x", 400)))})
	}
	w := newWriter(t, schema)
	for _, row := range rows {
		if err := w.Write(row); err != nil {
			t.Fatal(err)
		}
	}
	if got := w.(*writer).batch.columns[0].dictionary.Size(); got > maxDictionaryBytes+batchBytes {
		t.Errorf("got a dictionary of %d bytes, want at most %d", got, maxDictionaryBytes+batchBytes)
	}
	file, _ := finish(t, w)
	expectRows(t, file, schema, rows...)
}

func BenchmarkClicks(b *testing.B) {
	schema, rows := clicks(60_000)
	b.ReportAllocs()
	for b.Loop() {
		file, _ := finish(b, newWriter(b, schema), rows...)
		b.ReportMetric(float64(len(file)), "file-bytes")
	}
}
