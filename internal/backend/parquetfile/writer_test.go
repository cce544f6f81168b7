package parquetfile

import (
	"bytes"
	"fmt"
	"math"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/parquet-go/parquet-go"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

func TestRoundTripIsExactAndDeterministic(t *testing.T) {
	for seed := range uint64(120) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			g := newGenerator(seed)
			schema := schemaOf(g.fields(5, 3)...)
			n := int(seed)
			if seed%60 == 1 {
				n = 12000 // several pages
			}
			rows := g.rows(n, schema.Fields)
			file, info := finish(t, newWriter(t, schema), rows...)
			if info.Rows != int64(n) || info.Bytes != int64(len(file)) {
				t.Errorf("got %d rows in %d bytes, want %d in %d", info.Rows, info.Bytes, n, len(file))
			}
			expectRows(t, file, schema, rows...)
			// Other rows change the contents of parquet-go's pooled buffers.
			finish(t, newWriter(t, schema), g.rows(130, schema.Fields)...)
			if again, _ := finish(t, newWriter(t, schema), rows...); !bytes.Equal(again, file) {
				t.Errorf("got different files of %d and %d bytes from the same rows, want equal ones", len(file), len(again))
			}
		})
	}
}

func TestBounds(t *testing.T) {
	const unknown = "unknown"
	repeat := strings.Repeat
	for _, c := range []struct {
		typ          iceberg.Type
		values       []value
		lower, upper string
		nans         int64
	}{
		{typeOf(iceberg.Long), nil, unknown, unknown, -1},
		{typeOf(iceberg.Boolean), []value{integer(1), integer(0)}, "\x00", "\x01", -1},
		{typeOf(iceberg.Int), []value{integer(3), integer(-2)}, "\xfe\xff\xff\xff", "\x03\x00\x00\x00", -1},
		{typeOf(iceberg.TimestampTZ), []value{integer(1), integer(-1)}, repeat("\xff", 8), "\x01" + repeat("\x00", 7), -1},
		{typeOf(iceberg.Float), []value{float(0), float(math.Copysign(0, -1))}, "\x00\x00\x00\x80", "\x00\x00\x00\x00", 0},
		{typeOf(iceberg.Float), []value{float(math.NaN()), float(1)}, unknown, unknown, 1},
		{typeOf(iceberg.Double), []value{float(2), float(-2)}, repeat("\x00", 7) + "\xc0", repeat("\x00", 7) + "\x40", 0},
		{typeOf(iceberg.Double), []value{float(math.NaN())}, unknown, unknown, 1},
		{decimal(9), []value{text("\x00\x80"), text("\xff\xff")}, "\xff", "\x00\x80", -1},
		{decimal(38), []value{text("\x00\x80"), text("\xff"), text("\x80\x00")}, "\x80\x00", "\x00\x80", -1},
		{typeOf(iceberg.String), []value{text(""), text(repeat("😀", 16))}, "", repeat("😀", 16), -1},
		{typeOf(iceberg.String), []value{text(repeat("😀", 17))}, repeat("😀", 16), repeat("😀", 15) + "😁", -1},
		{typeOf(iceberg.String), []value{text("a" + repeat("\ud7ff", 16))}, "a" + repeat("\ud7ff", 15), "b", -1},
		{typeOf(iceberg.String), []value{text(repeat("\U0010ffff", 17))}, repeat("\U0010ffff", 16), unknown, -1},
		{typeOf(iceberg.String), []value{text("a\xff")}, "a", "b", -1},
		{typeOf(iceberg.Binary), []value{text(""), text("a" + repeat("\xff", 16))}, "", "b", -1},
		{typeOf(iceberg.Binary), []value{text(repeat("\xff", 17))}, repeat("\xff", 16), unknown, -1},
		{iceberg.Type{Kind: iceberg.Fixed, Length: 1}, []value{text("\x80"), text("a")}, "a", "\x80", -1},
	} {
		rows := []tabledata.Row{{{}}, {items(value{})}}
		for _, v := range c.values {
			rows = append(rows, tabledata.Row{items(v)})
		}
		want := iceberg.ColumnStats{FieldID: 2, Values: int64(len(rows)), Nulls: 2, NaNs: c.nans}
		if c.lower != unknown {
			want.Lower = []byte(c.lower)
		}
		if c.upper != unknown {
			want.Upper = []byte(c.upper)
		}
		_, info := finish(t, newWriter(t, schemaOf(optional(1, typeOf(iceberg.Struct, optional(2, c.typ))))), rows...)
		if !reflect.DeepEqual(info.Columns, []iceberg.ColumnStats{want}) {
			t.Errorf("%v of %v: got %v, want %v", c.typ, c.values, info.Columns, want)
		}
	}
}

func TestFooterOmitsLongAndNaNBounds(t *testing.T) {
	schema := schemaOf(optional(1, typeOf(iceberg.Binary)), optional(2, typeOf(iceberg.Double)), optional(3, typeOf(iceberg.Int)))
	rows := []tabledata.Row{{text(strings.Repeat("x", 1<<20)), float(1), integer(1)}, {{}, float(math.NaN()), {}}}
	file, _ := finish(t, newWriter(t, schema), rows...)
	expectRows(t, file, schema, rows...)
	f, err := parquet.OpenFile(bytes.NewReader(file), int64(len(file)))
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []int{0, 0, 4} {
		if got := len(f.Metadata().RowGroups[0].Columns[i].MetaData.Statistics.MaxValue); got != want {
			t.Errorf("column %d: got a bound of %d bytes, want %d", i, got, want)
		}
	}
}

func TestRefusedRowLeavesNoTrace(t *testing.T) {
	schema := schemaOf(optional(1, typeOf(iceberg.Map, required(5, typeOf(iceberg.Int)), optional(6, typeOf(iceberg.String)))),
		optional(2, typeOf(iceberg.UUID)), optional(3, decimal(9)), required(4, typeOf(iceberg.Int)))
	entries := items(integer(1), text("a"), integer(2), value{})
	good := tabledata.Row{entries, {}, text("\x01"), integer(1)}
	want, _ := finish(t, newWriter(t, schema), good, good)
	for message, bad := range map[string]tabledata.Row{
		"1 values for 4 fields": {entries},
		"1 values for 2 fields": {items(integer(1)), {}, {}, integer(1)},
		"want 16":               {entries, text("short"), {}, integer(1)},
		"decimal of 5 bytes":    {entries, {}, text("12345"), integer(1)},
		"is null":               {entries, {}, text("\x09"), {}},
		"32 bits":               {entries, {}, {}, integer(1 << 31)},
	} {
		w := newWriter(t, schema)
		if err := w.Write(good); err != nil {
			t.Fatal(err)
		}
		if err := w.Write(bad); err == nil || !strings.Contains(err.Error(), message) {
			t.Errorf("got error %v, want %q", err, message)
		}
		if got, _ := finish(t, w, good); !bytes.Equal(got, want) {
			t.Errorf("after %q: got file %x, want %x", message, got, want)
		}
	}
}

func TestInvalidTypesAreRefused(t *testing.T) {
	deep := typeOf(iceberg.Int)
	for i := range maxDepth {
		deep = typeOf(iceberg.List, optional(i+2, deep))
	}
	for i, typ := range []iceberg.Type{{}, typeOf(iceberg.Struct), typeOf(iceberg.List), typeOf(iceberg.Fixed), decimal(39), deep} {
		if _, err := (Files{}).NewWriter(schemaOf(optional(1, typ))); err == nil {
			t.Errorf("type %d: got a writer, want an error", i)
		}
	}
}

func TestMemoryEstimate(t *testing.T) {
	heap := func() int64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.GC() // the second cycle empties sync.Pools
		runtime.ReadMemStats(&m)
		return int64(m.HeapAlloc)
	}
	for _, columns := range []int{30, 1000} {
		g := newGenerator(1)
		schema := schemaOf(g.fields(columns, 0)...)
		before := heap()
		w := newWriter(t, schema)
		for range 600_000 / columns {
			if err := w.Write(g.rows(1, schema.Fields)[0]); err != nil {
				t.Fatal(err)
			}
		}
		used := heap() - before
		t.Logf("%d columns: estimated %d bytes, used %d", columns, w.Memory(), used)
		if got := w.Memory(); got < used*3/4 || got > used*2 {
			t.Errorf("%d columns: got an estimate of %d bytes, want about %d", columns, got, used)
		}
	}
}

func BenchmarkFile(b *testing.B) {
	g := newGenerator(1)
	schema := schemaOf(g.fields(20, 0)...)
	rows := g.rows(20000, schema.Fields)
	file, _ := finish(b, newWriter(b, schema), rows...)
	b.Run("write", func(b *testing.B) {
		for b.Loop() {
			finish(b, newWriter(b, schema), rows...)
		}
		b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(rows)), "ns/row")
	})
	b.Run("read", func(b *testing.B) {
		for b.Loop() {
			if _, err := scan(file, schema, nil); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(b.Elapsed())/float64(b.N*len(rows)), "ns/row")
	})
}
