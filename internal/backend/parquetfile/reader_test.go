package parquetfile

import (
	"bytes"
	"fmt"
	"os"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/compress"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

func TestProjection(t *testing.T) {
	listOfStructs := func(f iceberg.Field) iceberg.Field {
		return optional(4, typeOf(iceberg.List, optional(5, typeOf(iceberg.Struct, f))))
	}
	old := schemaOf(required(1, typeOf(iceberg.Int)), optional(2, typeOf(iceberg.Float)), optional(3, decimal(9)),
		listOfStructs(optional(6, typeOf(iceberg.List, required(7, typeOf(iceberg.Int))))))
	file, _ := finish(t, newWriter(t, old),
		tabledata.Row{integer(-1), float(1.5), text("\xfe"), items(items(items(integer(1), integer(2))), value{}, items(items()))},
		tabledata.Row{integer(2), {}, {}, items()})
	evolved := schemaOf(listOfStructs(optional(8, typeOf(iceberg.Int))), optional(9, typeOf(iceberg.String)),
		optional(3, decimal(30)), optional(2, typeOf(iceberg.Double)), optional(1, typeOf(iceberg.Long)))
	expectRows(t, file, evolved,
		tabledata.Row{items(items(value{}), value{}, items(value{})), {}, text("\xfe"), float(1.5), integer(-1)},
		tabledata.Row{items(), {}, {}, {}, integer(2)})
}

func TestOtherEncodingsAndRowGroups(t *testing.T) {
	type record struct {
		Name   string `parquet:"name,dict,id(1)"`
		Number int64  `parquet:"number,delta,id(2)"`
	}
	var records []record
	var want []tabledata.Row
	for i := range int64(250) {
		records = append(records, record{fmt.Sprint(i % 7), i})
		want = append(want, tabledata.Row{text(fmt.Sprint(i % 7)), integer(i)})
	}
	for i, codec := range []compress.Codec{&parquet.Snappy, &parquet.Gzip, &parquet.Uncompressed} {
		var file bytes.Buffer
		if err := parquet.Write(&file, records, parquet.Compression(codec), parquet.MaxRowsPerRowGroup(100), parquet.DataPageVersion(1+i%2)); err != nil {
			t.Fatal(err)
		}
		expectRows(t, file.Bytes(), schemaOf(optional(1, typeOf(iceberg.String)), optional(2, typeOf(iceberg.Long))), want...)
	}
}

// pyarrow wrote the file with data_page_version="2.0", data_page_size=1 and write_batch_size=1.
func TestChunkWithAnEmptyPage(t *testing.T) {
	file, err := os.ReadFile("testdata/empty-page.parquet")
	if err != nil {
		t.Fatal(err)
	}
	expectRows(t, file, schemaOf(optional(1, typeOf(iceberg.List, optional(2, typeOf(iceberg.Int))))),
		tabledata.Row{{}}, tabledata.Row{items()}, tabledata.Row{items(integer(1), value{}, integer(3))})
}

func TestInexactReadsAreRefused(t *testing.T) {
	for name, c := range map[string]struct {
		stored parquet.Node
		id     int
		as     iceberg.Type
	}{
		"no field id":    {parquet.Int(64), 0, typeOf(iceberg.Long)},
		"narrowed":       {parquet.Int(64), 1, typeOf(iceberg.Int)},
		"unsigned":       {parquet.Uint(32), 1, typeOf(iceberg.Long)},
		"milliseconds":   {parquet.Timestamp(parquet.Millisecond), 1, typeOf(iceberg.TimestampTZ)},
		"other scale":    {parquet.Decimal(3, 9, parquet.Int32Type), 1, decimal(9)},
		"one-level list": {parquet.Repeated(parquet.Int(32)), 1, typeOf(iceberg.List, required(2, typeOf(iceberg.Int)))},
	} {
		var file bytes.Buffer
		if err := parquet.NewWriter(&file, parquet.NewSchema("t", parquet.Group{"c": parquet.FieldID(c.stored, c.id)})).Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := scan(file.Bytes(), schemaOf(optional(1, c.as)), nil); err == nil {
			t.Errorf("%s: got no error, want one", name)
		}
	}
}

func TestCorruptFileNeverEndsEarly(t *testing.T) {
	g := newGenerator(3)
	schema := schemaOf(g.fields(3, 1)...)
	file, _ := finish(t, newWriter(t, schema), g.rows(10, schema.Fields)...)
	for i := range file {
		if n, err := scan(file[:i], schema, nil); err == nil {
			t.Fatalf("truncated at %d: got %d rows, want an error", i, n)
		}
		for _, mask := range []byte{0x02, 0xff} {
			file[i] ^= mask
			if n, err := scan(file, schema, nil); err == nil && n != 10 {
				t.Errorf("byte %d xor %#x: got %d rows, want 10 or an error", i, mask, n)
			}
			file[i] ^= mask
		}
	}
}
