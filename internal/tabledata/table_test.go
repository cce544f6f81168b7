package tabledata_test

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"millrace/internal/iceberg"
	"millrace/internal/schema"
	"millrace/internal/schema/formats"
	"millrace/internal/tabledata"
	"millrace/internal/tabledata/parquetfile"
	"millrace/node/schemas"
)

const firstTyped = 7

type tester interface {
	Helper()
	Fatalf(string, ...any)
	Errorf(string, ...any)
}

// table plays the registry, the worker and the committer. Each record becomes a data file.
type table struct {
	t       tester
	layout  tabledata.Layout
	schemas []schema.Schema
	records []tabledata.Record
	files   [][]byte
}

func newTable(t tester) *table {
	return &table{t: t, layout: tabledata.Layout{Schema: tabledata.BaseSchema()}}
}

func (tb *table) must(err error) {
	if err != nil {
		tb.t.Helper()
		tb.t.Fatalf("got %v, want no error", err)
	}
}

func (tb *table) register(format schema.Type, text string) int32 {
	tb.t.Helper()
	s, err := formats.Parse(format, schema.Source{Text: text, Stored: true})
	tb.must(err)
	tb.schemas = append(tb.schemas, s)
	return int32(len(tb.schemas))
}

func (tb *table) lookup(ref schemas.Ref) (tabledata.Registered, error) {
	if ref.ByGUID || int(ref.ID) > len(tb.schemas) {
		return tabledata.Registered{}, tabledata.ErrNotRegistered
	}
	return tabledata.Registered{ID: ref.ID, Source: tb.schemas[ref.ID-1].(tabledata.Source)}, nil
}

func (tb *table) converter(ignoreRenames bool) *tabledata.Converter {
	c, err := tabledata.NewConverter(tb.layout, tabledata.Options{Lookup: tb.lookup, HasSubject: true, IgnoreRenames: ignoreRenames})
	tb.must(err)
	return c
}

func (tb *table) encode(id int32, text string) []byte {
	tb.t.Helper()
	payload, err := tb.schemas[id-1].Encode([]byte(text), schema.Options{})
	tb.must(err)
	return schema.Frame(id, payload)
}

// add returns the row's typed columns, or its kafka_error.
func (tb *table) add(value []byte) string {
	tb.t.Helper()
	r := tabledata.Record{Offset: int64(len(tb.records)), Value: value}
	c := tb.converter(false)
	row, err := c.Convert(r)
	if need, ok := errors.AsType[*tabledata.Need](err); ok {
		s, _ := tb.lookup(need.Ref)
		tb.layout, _, err = tb.layout.Evolve(s, need.Message)
		tb.must(err)
		c = tb.converter(false)
		row, err = c.Convert(r)
	}
	tb.must(err)
	w, err := parquetfile.Files{}.NewWriter(tb.layout.Schema)
	tb.must(err)
	tb.must(w.Write(row))
	file, _, err := w.Finish()
	tb.must(err)
	tb.records, tb.files = append(tb.records, r), append(tb.files, file)

	typed := showFields(tb.layout.Schema.Fields[firstTyped:], row[firstTyped:])
	raw := row[tabledata.ColumnIndex(tb.layout.Schema, tabledata.ValueColumn)]
	if reason := c.Reason(row); reason != "" {
		if typed != "" || string(raw.Bytes) != string(value) {
			tb.t.Errorf("an error row has the columns %q and the value %q, want only the value %q", typed, raw.Bytes, value)
		}
		return "error: " + reason
	} else if raw.Valid {
		return typed + " +raw"
	}
	return typed
}

// verify checks that each file, read with today's schema, has the row that its record gives today.
func (tb *table) verify() {
	tb.t.Helper()
	c, s := tb.converter(true), tb.layout.Schema
	for i, r := range tb.records {
		reader, err := parquetfile.Files{}.NewReader(tb.files[i], s)
		tb.must(err)
		got, err := reader.Next()
		tb.must(err)
		want := c.Raw(r)
		if c.Reason(got) == "" {
			want, err = c.Convert(r)
			tb.must(err)
		}
		if tabledata.Hash(s, got) != tabledata.Hash(s, want) {
			tb.t.Errorf("the file has %s, want %s", showFields(s.Fields, got), showFields(s.Fields, want))
		}
	}
}

func (tb *table) columns() string { return showColumns(tb.layout.Schema.Fields[firstTyped:]) }

func showColumns(fields []iceberg.Field) string {
	var parts []string
	for _, f := range fields {
		if len(f.Type.Fields) > 0 {
			parts = append(parts, f.Name+"<"+showColumns(f.Type.Fields)+">")
		} else {
			parts = append(parts, f.Name+":"+strings.ReplaceAll(f.Type.String(), " ", ""))
		}
	}
	return strings.Join(parts, " ")
}

func showFields(fields []iceberg.Field, values []tabledata.Value) string {
	var parts []string
	for i, v := range values {
		if v.Valid {
			parts = append(parts, fields[i].Name+"="+show(fields[i].Type, v))
		}
	}
	return strings.Join(parts, " ")
}

func show(t iceberg.Type, v tabledata.Value) string {
	if !v.Valid {
		return "null"
	}
	switch t.Kind {
	case iceberg.Struct:
		return "{" + showFields(t.Fields, v.Items) + "}"
	case iceberg.List, iceberg.Map:
		var items []string
		for i, item := range v.Items {
			items = append(items, show(t.Fields[i%len(t.Fields)].Type, item))
		}
		return fmt.Sprint(items)
	case iceberg.String:
		return string(v.Bytes)
	case iceberg.Binary, iceberg.Fixed, iceberg.UUID, iceberg.Decimal:
		return fmt.Sprintf("0x%x", v.Bytes)
	case iceberg.Float, iceberg.Double:
		return fmt.Sprint(math.Float64frombits(uint64(v.Int)))
	}
	return fmt.Sprint(v.Int)
}

// expect accepts any error that contains what follows "error: " in want.
func expect(t *testing.T, got, want string) {
	t.Helper()
	part, isError := strings.CutPrefix(want, "error: ")
	if matches := isError && strings.HasPrefix(got, "error: ") && strings.Contains(got, part); got != want && !matches {
		t.Errorf("\n got %.600s\nwant %s", got, want)
	}
}

// record returns an Avro record. Each field is a name, a space, and the JSON from its type on.
func record(name string, fields ...string) string {
	var parts []string
	for _, f := range fields {
		field, rest, _ := strings.Cut(f, " ")
		parts = append(parts, fmt.Sprintf(`{"name":%q,"type":%s}`, field, rest))
	}
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(parts, ","))
}

func logical(base, name string) string {
	return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, base, name)
}

func decimal(precision, scale int) string {
	return fmt.Sprintf(`{"type":"bytes","logicalType":"decimal","precision":%d,"scale":%d}`, precision, scale)
}

func message(body string, imports ...string) string {
	text := `syntax = "proto3"; `
	for _, name := range imports {
		text += `import "` + name + `.proto"; `
	}
	return text + "message M {" + body + "}"
}

func object(properties string) string { return `{"type":"object","properties":{` + properties + `}}` }
