package tabledata_test

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"millrace/internal/format/schema"
	"millrace/internal/table/tabledata"
)

func (tb *table) metadata() string {
	return fmt.Sprint(tb.cell(tabledata.SchemaIDColumn), " ", tb.cell(tabledata.TypeNameColumn), " ", tb.cell(tabledata.GuessedColumn))
}

func TestRowsNameTheirType(t *testing.T) {
	tb := newTable(t)
	events := tb.register(schema.Protobuf, `syntax="proto3"; package shop; message Shipped {int32 id=1;} message Cancelled {int32 id=1;}`)
	union := tb.register(schema.Avro, `["null",`+record("a.Paid", `n "int"`)+`,`+record("a.Refunded", `n "int"`)+`]`)
	titled := tb.register(schema.JSON, `{"title":"Click","properties":{"id":{"type":"integer"}}}`)
	for _, c := range []struct {
		value []byte
		want  string
	}{
		{schema.Frame(events, []byte("\x00\x08\x01")), "1 shop.Shipped 0"},
		{schema.Frame(events, []byte("\x02\x02\x08\x01")), "1 shop.Cancelled 0"},
		{schema.Frame(union, []byte("\x04\x02")), "2 a.Refunded 0"},
		{schema.Frame(union, []byte("\x00")), "2 null 0"},
		{schema.Frame(titled, []byte(`{"id":1}`)), "3 Click 0"},
		{nil, "null null null"},
	} {
		tb.add(c.value)
		expect(t, tb.metadata(), c.want)
	}
	tb.verify()
}

func TestBytesStayUnlessColumnsAreExact(t *testing.T) {
	number, moment := `{"type":"number"}`, `{"type":"string","format":"date-time"}`
	nulls := object(`"n":{"type":["integer","null"]},"o":{"type":"integer"}`)
	known := message("int32 id=1; google.protobuf.Timestamp t=2; google.type.Date d=3;", "google/protobuf/timestamp", "google/type/date")
	for _, c := range []struct {
		format              schema.Type
		text, payload, want string
	}{
		{schema.JSON, number, "0.1", "value=0.1"},
		{schema.JSON, number, "0.30000000000000004", "value=0.30000000000000004"},
		{schema.JSON, number, "1.500000000000000000e3", "value=1500"},
		{schema.JSON, number, "9007199254740993", "value=9.007199254740992e+15 +raw"},
		{schema.JSON, number, "1e-999", "value=0 +raw"},
		{schema.JSON, moment, `"1970-01-01T00:00:00.000001000Z"`, "value=1"},
		{schema.JSON, moment, `"1970-01-01T00:00:00.0000011Z"`, "value=1 +raw"},
		{schema.JSON, moment, `"1970-01-01T01:00:00+01:00"`, "value=0 +raw"},
		{schema.JSON, `{"type":"string"}`, `"\ud800"`, "value=\uFFFD +raw"},
		{schema.JSON, nulls, `{"n":null}`, ""},
		{schema.JSON, nulls, `{"o":1}`, "o=1 +raw"},
		{schema.JSON, nulls, `{"n":1,"o":null}`, "n=1 +raw"},
		{schema.JSON, nulls, `{"n":1,"n":2}`, "n=2 +raw"},
		{schema.JSON, object(`"id":{"type":"integer"},"t":` + moment), `{"t":"2016-12-31T23:59:60Z","id":1}`, "id=1 +error: field t: "},
		{schema.JSON, `{"items":{"type":"integer"}}`, `[1,"x",{"a":[]},2]`, "value=[1 null null 2] +error: got string, want integer (and 1 more)"},
		{schema.Avro, logical("long", "timestamp-nanos"), "\xd0\x0f", "value=1"},
		{schema.Avro, logical("long", "timestamp-nanos"), "\xd2\x0f", "value=1 +raw"},
		{schema.Avro, record("R", `t ["string",`+logical("long", "timestamp-millis")+`]`, `id "int"`),
			"\x02" + strings.Repeat("\xff", 9) + "\x01\x02", "id=1 +error: field t: "},
		{schema.Avro, record("R", `m {"type":"map","values":"int"}`, `id "int"`), "\x02\x02\xff\x02\x00\x02", "id=1 +error: field m: "},
		{schema.Avro, record("R", `r ["null","R"]`, `s "string"`), "\x02\x00\x02\xff\x02a", "s=a +error: field r: "},
		{schema.Protobuf, known, "\x00\x08\x01\x12\x02\x10\x01", "id=1 t=0 +raw"},
		{schema.Protobuf, known, "\x00\x08\x01\x1a\x00", "id=1 +raw"},
		{schema.Protobuf, known, "\x00\x08\x01\x1a\x04\x10\x02\x18\x03", "id=1 +error: field d: 0000-02-03 is not"},
	} {
		tb := newTable(t)
		expect(t, tb.add(schema.Frame(tb.register(c.format, c.text), []byte(c.payload))), c.want)
		tb.verify()
	}
}

func TestGuessedIDKeepsTheBytes(t *testing.T) {
	for mark, tb := range map[string]*table{"1": newTable(t), "no column": newLegacyTable(t)} {
		tb.guessed, tb.noSubject = []int32{tb.register(schema.Avro, record("Click", `user "long"`))}, true
		expect(t, tb.add(binary.BigEndian.AppendUint64(nil, 1<<24|0x808001)), "user=8192 +raw")
		expect(t, tb.cell(tabledata.GuessedColumn), mark)
		expect(t, tb.add(binary.BigEndian.AppendUint64(nil, 1<<24)), " +raw")
		tb.guessed = nil // a later subject does not make the rows wrong
		tb.verify()
	}
}

func TestPlainJSONFollowsTheLatestSchema(t *testing.T) {
	tb := newTable(t)
	tb.latest = tb.register(schema.JSON, object(`"a":{"type":"integer"}`))
	expect(t, tb.add([]byte(`{"a":1}`)), "a=1")
	expect(t, tb.add([]byte(`{"a":2,"b":"x"}`)), "a=2 +raw")
	expect(t, tb.add([]byte(`text`)), "error: invalid JSON")
	tb.latest = tb.register(schema.JSON, object(`"a":{"type":"number"},"b":{"type":"string"}`))
	expect(t, tb.add([]byte(`{"a":2.5,"b":"x"}`)), "a_2=2.5 b=x")
	expect(t, tb.metadata(), "2 null 0")
	expect(t, tb.add(tb.encode(1, `{"a":3}`)), "a=3")
	expect(t, tb.addRecord(tabledata.Record{Key: []byte(`{"b":"k"}`)}), "kafka_key_decoded={b=k}")
	tb.latest = 0
	tb.verify()
	split, err := tb.layout.SplitColumns()
	tb.must(err)
	expect(t, fmt.Sprint(split), "[{a_2 a}]")
}

func TestDecodedKeys(t *testing.T) {
	tb := newTable(t)
	key, text := tb.register(schema.Avro, record("K", `id "int"`)), tb.register(schema.Avro, `"string"`)
	value := tb.encode(tb.register(schema.Avro, record("V", `id "int"`, `kafka_key_decoded "int"`)), `{"id":2,"kafka_key_decoded":3}`)
	const columns = "id=2 kafka_key_decoded_2=3"
	expect(t, tb.addRecord(tabledata.Record{Key: tb.encode(key, `{"id":1}`), Value: value}), columns+" kafka_key_decoded={id=1}")
	expect(t, tb.cell(tabledata.KeySchemaIDColumn)+" "+tb.cell(tabledata.KeyColumn), "1 0x000000000102")
	expect(t, tb.addRecord(tabledata.Record{Key: tb.encode(text, `"k"`)}), "kafka_key_decoded_3=k")
	expect(t, tb.addRecord(tabledata.Record{Key: []byte("plain"), Value: value}), columns)
	expect(t, tb.addRecord(tabledata.Record{Key: schema.Frame(key, nil), Value: value}), columns+" +error: key schema 1")
	tb.guessed = []int32{key}
	expect(t, tb.addRecord(tabledata.Record{Key: tb.encode(key, `{"id":1}`), Value: value}), columns)
	tb.verify()
}

func TestRepeatFindsChangedRows(t *testing.T) {
	tb := newTable(t)
	id := tb.register(schema.Avro, record("R", `a "int"`))
	tb.addRecord(tabledata.Record{Key: tb.encode(id, `{"a":1}`), Value: tb.encode(id, `{"a":2}`)})
	c, s := tb.converter(true), tb.layout.Schema
	for _, name := range []string{"a", tabledata.SchemaIDColumn, tabledata.TypeNameColumn, tabledata.KeySchemaIDColumn, tabledata.DecodedKeyColumn} {
		row := tb.read(0)
		row[tabledata.ColumnIndex(s, name)] = tabledata.Value{}
		want, err := c.Repeat(tb.records[0], c.DecodingOf(row))
		tb.must(err)
		if tabledata.Hash(s, row) == tabledata.Hash(s, want) {
			t.Errorf("a row without %s: got a match, want a difference", name)
		}
	}
}

func TestNullDiffersFromARecordOfNulls(t *testing.T) {
	tb := newTable(t)
	avro := tb.register(schema.Avro, `["null",`+record("A", `a ["null","int"]`)+`]`)
	expect(t, tb.add(schema.Frame(avro, []byte{0})), " +raw")
	expect(t, tb.add(schema.Frame(avro, []byte{2, 0})), "")
	tb.latest = tb.register(schema.JSON, object(`"a":{"type":"integer"}`))
	expect(t, tb.add([]byte("null")), " +raw")
	expect(t, tb.add([]byte("{}")), "")
	tb.verify()
}

func TestColumnsAvoidPartitionNames(t *testing.T) {
	tb := newTable(t)
	tb.layout.PartitionNames = []string{"created_month"}
	id := tb.register(schema.Avro, record("R", `created_month "int"`))
	expect(t, tb.add(tb.encode(id, `{"created_month":1}`)), "created_month_2=1")
	tb.layout.PartitionNames = nil // as in a worker
	tb.verify()
}

func TestSchemaBeyondTheColumnLimitFillsTheColumns(t *testing.T) {
	tb := newTable(t)
	for _, fields := range []int{tabledata.MaxColumns - 50, tabledata.MaxColumns + 10} {
		var body string
		for i := range fields {
			body += fmt.Sprintf("optional int32 f%d=%d;", i, i+1)
		}
		tb.register(schema.Protobuf, message(body))
	}
	expect(t, tb.add(tb.encode(1, `{"f0":1}`)), "f0=1")
	expect(t, tb.add(tb.encode(2, `{"f0":2,"f1009":3}`)), "f0=2 +error: field f1009: it has no column")
	tb.verify()
}

func TestKeptColumnHoldsItsFormerName(t *testing.T) {
	tb := newTable(t)
	var values [][]byte
	for _, field := range []string{`region "string"`, `zone "string","aliases":["region"]`, `region "string","aliases":["zone"]`} {
		values = append(values, schema.Frame(tb.register(schema.Avro, record("R", field)), []byte("\x04eu")))
		tb.add(values[len(values)-1])
	}
	region, _ := tb.layout.Schema.Column("region")
	kept, properties := tb.layout.Keep([]int{region.ID})
	tb.layout.Schema.Fields = append(tabledata.BaseSchema().Fields, kept...)
	tb.layout.Fields = properties[tabledata.FieldsProperty]
	for _, value := range values {
		expect(t, tb.add(value), "region=eu")
	}
}
