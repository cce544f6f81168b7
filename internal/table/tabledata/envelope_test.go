package tabledata_test

import (
	"testing"

	"millrace/internal/format/schema"
	"millrace/internal/table/tabledata"
)

func TestChangeEvents(t *testing.T) {
	const avro = `{"type":"record","name":"Envelope","fields":[
		{"name":"before","type":["null",{"type":"record","name":"Value","fields":[{"name":"id","type":"int"}]}]},
		{"name":"after","type":["null","Value"]},{"name":"source","type":"string"},{"name":"op","type":"string"}]}`
	row := `{"type":["object","null"],"properties":{"id":{"type":"integer"}}}`
	json := object(`"before":` + row + `,"after":` + row + `,"source":{"type":"string"},"op":{"type":"string"}`)
	for _, c := range []struct {
		format        schema.Type
		text          string
		before, after string
	}{
		{schema.Avro, avro, "", ""},
		{schema.JSON, json, "", ""},
		{schema.JSON, object(`"schema":{"type":"string"},"payload":` + json), `{"schema":"","payload":`, "}"},
	} {
		tb := newTable(t)
		tb.layout.Upsert = true
		id := tb.register(c.format, c.text)
		event := func(op, after string) []byte {
			return tb.encode(id, c.before+`{"before":{"id":1},"after":`+after+`,"source":"db","op":"`+op+`"}`+c.after)
		}
		outcome := func(key, value []byte) string {
			converter := tb.converter(false)
			row, err := converter.Upsert(tabledata.Record{Key: key, Value: value})
			tb.must(err)
			if row == nil {
				return "deletes"
			}
			if row[tabledata.ColumnIndex(tb.layout.Schema, tabledata.ValueColumn)].Valid {
				return "bytes, " + converter.Reason(row)
			}
			return showFields(tb.typed(row))
		}
		key := []byte("k")
		expect(t, outcome(key, event("d", "null")), "deletes")
		expect(t, tb.add(event("c", `{"id":2}`)), "id=2")
		expect(t, outcome(key, event("u", `{"id":3}`)), "id=3")
		expect(t, outcome(key, nil), "deletes")
		expect(t, outcome(nil, event("d", "null")), "bytes, the record has no key, so it replaces and deletes no row")
		expect(t, outcome(key, event("t", "null")), "bytes, schema 1: the change event has no row in its field after")
	}
}

func TestChangeEventsOfDocuments(t *testing.T) {
	tb := newTable(t)
	tb.layout.Upsert = true
	id := tb.register(schema.Avro, record("E", `before ["null","string"]`, `after ["null","string"]`, `source "string"`, `op "string"`))
	expect(t, tb.add(tb.encode(id, `{"before":null,"after":"doc","source":"db","op":"c"}`)), "value=doc")
	deletion := tabledata.Record{Key: []byte("k"), Value: tb.encode(id, `{"before":null,"after":null,"source":"db","op":"d"}`)}
	row, err := tb.converter(false).Upsert(deletion)
	if row != nil || err != nil {
		t.Errorf("got the row %v and %v, want a deletion", row, err)
	}
	tb.guessed = []int32{id}
	expect(t, tb.addRecord(deletion), "error: no subject ties it")
	if row, err = tb.converter(false).Upsert(deletion); row == nil {
		t.Errorf("a guessed schema: got no row and %v, want a row", err)
	}
}

func TestPlainDeleteOfAnEarlierVersion(t *testing.T) {
	tb := newTable(t)
	tb.layout.Upsert = true
	rest := `"after":` + object(`"id":{"type":"integer"}`) + `,"source":{"type":"string"},"op":{"type":"string"}`
	envelope, other := tb.register(schema.JSON, object(`"before":{},`+rest)), tb.register(schema.JSON, object(rest))
	for _, c := range []struct {
		versions []int32
		value    string
		want     bool
	}{
		{[]int32{envelope, other}, `{"op":"d"}`, true},
		{[]int32{envelope, other}, `{"op":"c","source":"d","after":{}}`, false},
		{[]int32{other}, `{"op":"d"}`, false},
	} {
		tb.jsonVersions = c.versions
		row, err := tb.converter(true).Upsert(tabledata.Record{Key: []byte("k"), Value: []byte(c.value)})
		if got := row == nil; got != c.want || err != nil {
			t.Errorf("%s by the schemas %v: got %t and %v, want %t", c.value, c.versions, got, err, c.want)
		}
	}
}
