package tabledata_test

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"

	"millrace/internal/format/schema"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
	"millrace/node/schemas"
)

func TestBaseColumns(t *testing.T) {
	tb := newTable(t)
	slices.Reverse(tb.layout.Schema.Fields)
	row, err := tb.converter(false).Convert(tabledata.Record{Partition: 1, Offset: 2, Timestamp: math.MaxInt64, Key: []byte{},
		Headers: []tabledata.Header{{Key: []byte("a\xff")}, {Value: []byte{1}}}})
	tb.must(err)
	expect(t, showFields(tb.layout.Schema.Fields, row),
		"kafka_headers=[{key=a\uFFFD} {key= value=0x01}] kafka_key=0x kafka_timestamp=253402300799999000 kafka_offset=2 kafka_partition=1")
}

func TestValuesWithoutSchema(t *testing.T) {
	tb := newTable(t)
	expect(t, tb.add([]byte("text")), "error: magic byte")
	expect(t, tb.add(schema.Frame(9, nil)), "error: schema 9: it is not registered")
	c, err := tabledata.NewConverter(tb.layout, tabledata.Options{Value: tabledata.Part{Lookup: tb.lookup}})
	tb.must(err)
	for _, r := range tb.records {
		row, err := c.Convert(r)
		tb.must(err)
		expect(t, c.Reason(row), "")
	}
	expect(t, tb.add(schema.Frame(tb.register(schema.Avro, `"int"`), nil)), "error: ends too early")
	expect(t, tb.columns(), "")
}

func TestErrorsQuoteAPrivateSchemaOnlyOnceItIsAdopted(t *testing.T) {
	tb := newTable(t)
	id := tb.register(schema.Avro, `{"type":"record","name":"R","fields":[{"name":"severance","type":"int"}]}`)
	lookup := func(ref schemas.Ref) (tabledata.Registered, error) {
		s, err := tb.lookup(ref)
		s.Private = true
		return s, err
	}
	for _, adopted := range []bool{false, true} {
		c, err := tabledata.NewConverter(tb.layout, tabledata.Options{Value: tabledata.Part{Lookup: lookup, HasSubject: true}})
		tb.must(err)
		row, err := c.Convert(tabledata.Record{Value: schema.Frame(id, nil)})
		tb.must(err)
		if got := c.Reason(row); got == "" || strings.Contains(got, "severance") != adopted {
			t.Errorf("adopted=%t: got the error %q, want one that names the field only if adopted", adopted, got)
		}
		tb.add(schema.Frame(id, []byte{2}))
	}
}

func TestSchemaIDInHeader(t *testing.T) {
	tb := newTable(t)
	tb.add(tb.encode(tb.register(schema.Avro, `"int"`), "1"))
	header := tabledata.Header{Key: []byte(schemas.ValueHeader), Value: schema.Frame(1, nil)}
	row, err := tb.converter(false).Convert(tabledata.Record{Value: []byte{6}, Headers: []tabledata.Header{header}})
	tb.must(err)
	expect(t, showFields(tb.typed(row)), "value=3")
}

func TestUnavailableRegistryGivesNoRow(t *testing.T) {
	tb, unavailable := newTable(t), errors.New("unavailable")
	lookup := func(schemas.Ref) (tabledata.Registered, error) { return tabledata.Registered{}, unavailable }
	c, err := tabledata.NewConverter(tb.layout, tabledata.Options{Value: tabledata.Part{Lookup: lookup}})
	tb.must(err)
	if row, err := c.Convert(tabledata.Record{Value: schema.Frame(1, nil)}); row != nil || !errors.Is(err, unavailable) {
		t.Errorf("got %v and %v, want only the registry's error", row, err)
	}
}

func TestUnusableLayouts(t *testing.T) {
	for i, alter := range []func(*tabledata.Layout){
		func(l *tabledata.Layout) { l.Schema.Fields = l.Schema.Fields[1:] },
		func(l *tabledata.Layout) { l.Schema.Fields[1].Type.Kind = iceberg.String },
		func(l *tabledata.Layout) { l.Schema.Fields[3].Required = true },
		func(l *tabledata.Layout) { l.Schema.Fields = append(l.Schema.Fields, iceberg.Field{Required: true}) },
		func(l *tabledata.Layout) { l.Columns = "{" },
		func(l *tabledata.Layout) { l.Fields = "{" },
	} {
		l := newTable(t).layout
		alter(&l)
		if _, err := tabledata.NewConverter(l, tabledata.Options{}); err == nil {
			t.Errorf("change %d: got a converter, want an error", i)
		}
	}
}

func TestHashTellsRowsApart(t *testing.T) {
	tb, seen := newTable(t), map[tabledata.Digest]string{}
	id := tb.register(schema.JSON, object(`"a":{"items":{"items":{"type":"string"}}},"b":{"type":"number"},"c":{"type":"number"}`))
	tb.add(tb.encode(id, "{}"))
	for _, text := range []string{`{}`, `{"b":0}`, `{"b":1}`, `{"c":0}`, `{"a":[]}`, `{"a":[null]}`, `{"a":[[]]}`, `{"a":[[""]]}`,
		`{"a":[["x",null]]}`, `{"a":[[null,"x"]]}`, `{"a":[["x"],null]}`, `{"a":[["y"],null]}`} {
		row, err := tb.converter(false).Convert(tabledata.Record{Value: schema.Frame(id, []byte(text))})
		tb.must(err)
		digest := tabledata.Hash(tb.layout.Schema, row)
		if other, ok := seen[digest]; ok {
			t.Errorf("got one digest for %s and %s, want two", text, other)
		}
		seen[digest] = text
	}
}
