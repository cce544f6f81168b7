package tabledata_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"millrace/internal/backend/parquetfile"
	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/internal/format/schema/jsonschema"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/schemas"
)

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
	// guessed has the ids that no subject ties to the topic, and latest is that for plain JSON.
	guessed      []int32
	latest       int32
	noSubject    bool
	jsonVersions []int32
	// versions has the ids in the order of the subject, or is nil if there is none.
	versions []int32
	// elsewhere has the ids of other subjects, and deletedWithAliases is that of a permanently deleted version, or 0.
	elsewhere          []int32
	deletedWithAliases int32
	// row is the last one that was added.
	row tabledata.Row
}

func newTable(t tester) *table {
	return &table{t: t, layout: tabledata.Layout{Schema: tabledata.BaseSchema(), Fields: tabledata.EmptyProperty}}
}

func newLegacyTable(t tester) *table {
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
	s := tabledata.Registered{ID: ref.ID, Guessed: slices.Contains(tb.guessed, ref.ID)}
	s.Source, s.Versions = tb.schemas[ref.ID-1].(tabledata.Source), func() []int32 { return tb.versions }
	s.Version = func(id int32) tabledata.Source { return tb.schemas[id-1].(tabledata.Source) }
	s.AliasedElsewhere = func() []int32 { return tb.elsewhere }
	s.DeletedAliases = func(other int32) bool {
		return min(other, ref.ID) < tb.deletedWithAliases && tb.deletedWithAliases < max(other, ref.ID)
	}
	return s, nil
}

func (tb *table) options(ignoreRenames bool) tabledata.Options {
	part := tabledata.Part{Lookup: tb.lookup, HasSubject: !tb.noSubject, Latest: tb.latest, ParseConnect: jsonschema.ParseConnect}
	part.JSONVersions = func() []int32 { return tb.jsonVersions }
	return tabledata.Options{Key: part, Value: part, Plain: tb.latest > 0, IgnoreRenames: ignoreRenames}
}

func (tb *table) converter(ignoreRenames bool) *tabledata.Converter {
	c, err := tabledata.NewConverter(tb.layout, tb.options(ignoreRenames))
	tb.must(err)
	return c
}

func (tb *table) encode(id int32, text string) []byte {
	tb.t.Helper()
	namesBranch := strings.Contains(text, `{"Card":`) || strings.Contains(text, `{"Bank":`)
	payload, err := tb.schemas[id-1].Encode([]byte(text), schema.Options{AvroJSON: namesBranch})
	tb.must(err)
	return schema.Frame(id, payload)
}

// add returns the row's typed columns, then " +raw" or " +error: " and its kafka_error. A row without them has only "error: ".
func (tb *table) add(value []byte) string {
	tb.t.Helper()
	return tb.addRecord(tabledata.Record{Value: value})
}

func (tb *table) addRecord(r tabledata.Record) string {
	tb.t.Helper()
	r.Offset = int64(len(tb.records))
	c := tb.converter(false)
	row, err := c.Convert(r)
	for range 2 { // for the value and the key
		if need, ok := errors.AsType[*tabledata.Need](err); ok {
			s, _ := tb.options(false).SchemaFor(*need)
			tb.layout, _, err = tb.layout.Evolve(s, *need)
			tb.must(err)
			c = tb.converter(false)
			row, err = c.Convert(r)
		}
	}
	tb.must(err)
	w, err := parquetfile.Files{}.NewWriter(tb.layout.Schema)
	tb.must(err)
	tb.must(w.Write(row))
	file, _, err := w.Finish()
	tb.must(err)
	tb.records, tb.files, tb.row = append(tb.records, r), append(tb.files, file), row

	typed := showFields(tb.typed(row))
	raw := row[tabledata.ColumnIndex(tb.layout.Schema, tabledata.ValueColumn)]
	reason := c.Reason(row)
	if reason != "" && !strings.HasPrefix(reason, "key") && string(raw.Bytes) != string(r.Value) {
		tb.t.Errorf("an error row has the value %q, want %q", raw.Bytes, r.Value)
	}
	switch {
	case reason != "" && typed == "":
		return "error: " + reason
	case reason != "":
		return typed + " +error: " + reason
	case raw.Valid:
		return typed + " +raw"
	}
	return typed
}

var metadataColumns = []string{tabledata.SchemaIDColumn, tabledata.TypeNameColumn, tabledata.GuessedColumn, tabledata.KeySchemaIDColumn}

// typed returns the columns from schemas, and their values unless row is nil.
func (tb *table) typed(row tabledata.Row) (fields []iceberg.Field, values []tabledata.Value) {
	for i, f := range tb.layout.Schema.Fields {
		if tabledata.ColumnIndex(tabledata.BaseSchema(), f.Name) >= 0 || slices.Contains(metadataColumns, f.Name) {
			continue
		}
		fields = append(fields, f)
		if row != nil {
			values = append(values, row[i])
		}
	}
	return fields, values
}

// cell shows a column of the last row.
func (tb *table) cell(name string) string {
	at := tabledata.ColumnIndex(tb.layout.Schema, name)
	if at < 0 {
		return "no column"
	}
	return show(tb.layout.Schema.Fields[at].Type, tb.row[at])
}

// read returns a stored row, with today's schema.
func (tb *table) read(i int) tabledata.Row {
	tb.t.Helper()
	reader, err := parquetfile.Files{}.NewReader(tb.files[i], tb.layout.Schema)
	tb.must(err)
	row, err := reader.Next()
	tb.must(err)
	return row
}

// verify checks that each file has the row that its record gives today.
func (tb *table) verify() {
	tb.t.Helper()
	c, s := tb.converter(true), tb.layout.Schema
	for i, r := range tb.records {
		got := tb.read(i)
		if tabledata.Hash(s, got) == tabledata.Hash(s, c.Raw(r)) {
			continue
		}
		want, err := c.Repeat(r, c.DecodingOf(got))
		tb.must(err)
		if tabledata.Hash(s, got) != tabledata.Hash(s, want) {
			tb.t.Errorf("the file has %s, want %s", showFields(s.Fields, got), showFields(s.Fields, want))
		}
	}
}

func (tb *table) columns() string {
	fields, _ := tb.typed(nil)
	return showColumns(fields)
}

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
	wantColumns, part, isError := strings.Cut(want, "error: ")
	reason, hasColumns := strings.CutPrefix(got, wantColumns+"error: ")
	if matches := isError && hasColumns && strings.Contains(reason, part); got != want && !matches {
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
