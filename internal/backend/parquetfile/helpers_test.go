package parquetfile

import (
	"bytes"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

type value = tabledata.Value

func integer(n int64) value  { return value{Valid: true, Int: n} }
func float(f float64) value  { return integer(int64(math.Float64bits(f))) }
func text(s string) value    { return value{Valid: true, Bytes: []byte(s)} }
func items(v ...value) value { return value{Valid: true, Items: v} }

func typeOf(k iceberg.Kind, fields ...iceberg.Field) iceberg.Type {
	return iceberg.Type{Kind: k, Fields: fields}
}

func decimal(precision int) iceberg.Type {
	return iceberg.Type{Kind: iceberg.Decimal, Precision: precision, Scale: 2}
}

// optional gives all fields the same name, so that only their ids distinguish them.
func optional(id int, t iceberg.Type) iceberg.Field {
	return iceberg.Field{ID: id, Name: "a.b", Type: t}
}

func required(id int, t iceberg.Type) iceberg.Field {
	return iceberg.Field{ID: id, Name: "r", Required: true, Type: t}
}

func schemaOf(fields ...iceberg.Field) iceberg.Schema { return iceberg.Schema{Fields: fields} }

func newWriter(t testing.TB, schema iceberg.Schema) tabledata.Writer {
	t.Helper()
	w, err := Files{}.NewWriter(schema)
	if err != nil {
		t.Fatal(err)
	}
	return w
}

func finish(t testing.TB, w tabledata.Writer, rows ...tabledata.Row) ([]byte, iceberg.DataFile) {
	t.Helper()
	for _, row := range rows {
		if err := w.Write(row); err != nil {
			t.Fatal(err)
		}
	}
	file, info, err := w.Finish()
	if err != nil {
		t.Fatal(err)
	}
	return file, info
}

func scan(file []byte, schema iceberg.Schema, visit func(int, tabledata.Row)) (int, error) {
	r, err := Files{}.NewReader(file, schema)
	if err != nil {
		return 0, err
	}
	for n := 0; ; n++ {
		row, err := r.Next()
		if errors.Is(err, io.EOF) {
			return n, nil
		}
		if err != nil {
			return n, err
		}
		if visit != nil {
			visit(n, row)
		}
	}
}

func equal(a, b value) bool {
	return a.Valid == b.Valid && a.Int == b.Int && bytes.Equal(a.Bytes, b.Bytes) && slices.EqualFunc(a.Items, b.Items, equal)
}

func expectRows(t *testing.T, file []byte, schema iceberg.Schema, want ...tabledata.Row) {
	t.Helper()
	n, err := scan(file, schema, func(i int, got tabledata.Row) {
		if i < len(want) && !slices.EqualFunc(got, want[i], equal) {
			t.Fatalf("row %d: got %v, want %v", i, got, want[i])
		}
	})
	if err != nil || n != len(want) {
		t.Fatalf("got %d rows and error %v, want %d rows", n, err, len(want))
	}
}

// generator creates random schemas and values.
type generator struct {
	*rand.Rand
	lastID int
}

func newGenerator(seed uint64) *generator { return &generator{Rand: rand.New(rand.NewPCG(seed, 1))} }

func (g *generator) fields(n, depth int) (fields []iceberg.Field) {
	for range n {
		t := typeOf(iceberg.Kind(1 + g.IntN(int(iceberg.Binary))))
		if depth > 0 && g.IntN(2) == 0 {
			t.Kind = iceberg.Struct + iceberg.Kind(g.IntN(3))
		}
		switch t.Kind {
		case iceberg.Decimal:
			t = decimal(3 + g.IntN(36))
		case iceberg.Fixed:
			t.Length = 1 + g.IntN(20)
		case iceberg.Struct:
			t.Fields = g.fields(1+g.IntN(3), depth-1)
		case iceberg.List:
			t.Fields = g.fields(1, depth-1)
		case iceberg.Map:
			t.Fields = g.fields(2, depth-1)
			t.Fields[0].Required = true
		}
		g.lastID++
		f := optional(g.lastID, t)
		f.Required = g.IntN(3) == 0
		fields = append(fields, f)
	}
	return fields
}

func (g *generator) rows(n int, fields []iceberg.Field) []tabledata.Row {
	rows := make([]tabledata.Row, n)
	for i := range rows {
		for _, f := range fields {
			rows[i] = append(rows[i], g.value(f))
		}
	}
	return rows
}

func (g *generator) value(f iceberg.Field) value {
	if !f.Required && g.IntN(4) == 0 {
		return value{}
	}
	switch f.Type.Kind {
	case iceberg.Boolean:
		return integer(g.Int64N(2))
	case iceberg.Int, iceberg.Date:
		return integer(int64(int32(g.Uint32())))
	case iceberg.Float, iceberg.Double:
		return float(float64(float32(g.NormFloat64())))
	case iceberg.Decimal:
		return text(string(trimSign(g.bytes(1+g.IntN(f.Type.Precision*2/5), 256))))
	case iceberg.String, iceberg.Binary:
		return text(string(g.bytes(g.IntN(40), 128)))
	case iceberg.UUID:
		return text(string(g.bytes(16, 256)))
	case iceberg.Fixed:
		return text(string(g.bytes(f.Type.Length, 256)))
	case iceberg.Struct:
		return items(g.rows(1, f.Type.Fields)[0]...)
	case iceberg.List, iceberg.Map:
		return items(slices.Concat(g.rows(g.IntN(4), f.Type.Fields)...)...)
	}
	return integer(int64(g.Uint64()))
}

func (g *generator) bytes(n, alphabet int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(g.IntN(alphabet))
	}
	return b
}
