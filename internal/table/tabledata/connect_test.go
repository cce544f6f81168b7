package tabledata_test

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"millrace/internal/format/schema"
	"millrace/internal/table/tabledata"
)

const placeholder = "__debezium_unavailable_value"

func newUpsertTable(t tester, envelope tabledata.Envelope) *table {
	tb := newTable(t)
	tb.layout.Upsert, tb.layout.Envelope = true, envelope
	return tb
}

// connectJSON returns what JsonConverter writes for a struct. Each field is a name, a space, and the members of its schema.
func connectJSON(payload string, fields ...string) []byte {
	var parts []string
	for _, f := range fields {
		name, rest, _ := strings.Cut(f, " ")
		parts = append(parts, fmt.Sprintf(`{%s,"field":%q}`, rest, name))
	}
	return fmt.Appendf(nil, `{"schema":{"type":"struct","fields":[%s]},"payload":%s}`, strings.Join(parts, ","), payload)
}

func named(literal, name string, parameters ...string) string {
	if !strings.HasPrefix(name, "org.") {
		name = "io.debezium." + name
	}
	return fmt.Sprintf(`"type":%q,"name":%q,"parameters":{%s}`, literal, name, strings.Join(parameters, ","))
}

func TestLogicalTypes(t *testing.T) {
	const decimal, scale2 = tabledata.ConnectTypes + "Decimal", `"scale":"2"`
	variable := named("struct", "data.VariableScaleDecimal") + `,"fields":[{"type":"int32","field":"scale"},{"type":"bytes","field":"value"}]`
	const highest, lowest = "9223372036854775807", "-9223372036854775807"
	for _, c := range []struct {
		schema, column string
		// values has pairs of a payload and its cell. A rejected one has "error: " and a part of the reason.
		values []string
	}{
		{named("int32", "time.Date"), "date", []string{"-703", "-703", "-2147472692", "2147483647", "2146033979", "2147483647", "-2147472691", "-2147483647"}},
		{named("int64", "time.Timestamp"), "timestamp", []string{"-1", "-1000", "9223372036825200000", highest, "-9223372036832400000", lowest,
			"9223372036854776", "error: out of range"}},
		{named("int64", "time.MicroTimestamp"), "timestamp", []string{"5", "5", highest, highest, "-9223372036854775808", lowest}},
		{named("int64", "time.NanoTimestamp"), "timestamp", []string{"5000", "5", "5001", "5 +raw"}},
		{named("int64", tabledata.ConnectTypes+"Timestamp"), "timestamptz", []string{"7", "7000"}},
		{named("string", "time.ZonedTimestamp"), "timestamptz", []string{`"1970-01-01T01:00:00.5+01:00"`, "500000", `"-infinity"`, lowest,
			`"+12000-01-01T00:00:00.000000Z"`, "316516204800000000", `"-0001-12-31T00:00:00Z"`, "-62167305600000000",
			`"+300000-01-01T00:00:00Z"`, "error: not a timestamp", `""`, "error: not a timestamp"}},
		{named("string", "time.IsoDate"), "date", []string{`"1970-01-03Z"`, "2", `"-5877611-06-21Z"`, "2147483647"}},
		{named("string", "time.IsoTime"), "string", []string{`"04:05:11.789Z"`, "04:05:11.789"}},
		{named("int32", "time.Time"), "string", []string{"0", "00:00:00", "86400000", "24:00:00", "1010", "00:00:01.01"}},
		{named("int64", "time.MicroDuration"), "string", []string{"-3020399000001", "-838:59:59.000001"}},
		{named("bytes", decimal, scale2, `"connect.decimal.precision":"4"`), "decimal(4,2)", []string{`"B88="`, "0x07cf", "-1.29", "0xff7f", "1.28", "0x0080",
			"0.001", "error: scale 2", `"AYag"`, "error: more digits"}},
		{named("bytes", decimal, scale2), "decimal(38,2)", []string{`"AQ=="`, "0x01"}},
		{named("bytes", decimal, scale2, `"connect.decimal.precision":"60"`), "string", []string{`"/w=="`, "-0.01", `"B88="`, "19.99"}},
		{variable, "string", []string{`{"scale":-3,"value":"Ag=="}`, "2000", `{"scale":0,"value":"AA=="}`, "0", `{"scale":2000000000,"value":"AQ=="}`, "error: too many digits"}},
		{named("string", "data.Uuid"), "uuid", []string{`"00112233-4455-6677-8899-aabbccddeeff"`, "0x00112233445566778899aabbccddeeff", `"00"`, "error: not a UUID"}},
		{named("bytes", "data.Bits", `"length":"10"`), "string", []string{`"AQE="`, "0100000001"}},
		{named("string", "time.Date"), "string", []string{`"today"`, "today"}},
		{`"type":"float"`, "float", []string{`"-Infinity"`, "-Inf", "0.5", "0.5", `"x"`, "error: floating-point"}},
		{`"type":"int16"`, "int", []string{"3000000000", "error: out of range", `"1"`, "error: want integer"}},
		{`"type":"array","items":{` + named("int32", "time.Time") + `}`, "<element:string>", []string{"[1000,null]", "[00:00:01 null]"}},
		{`"type":"map","keys":{"type":"int32"},"values":{"type":"string"}`, "<key:int value:string>", []string{`[[1,"a"],[2,null]]`, "[1 a 2 null]", "[[1]]", "error: not a pair"}},
	} {
		tb := newUpsertTable(t, tabledata.EnvelopeAuto)
		tb.add(connectJSON(`{"v":null}`, "v "+c.schema))
		expect(t, strings.TrimLeft(tb.columns(), "v:"), c.column)
		for i := 0; i < len(c.values); i += 2 {
			expect(t, strings.TrimPrefix(tb.add(connectJSON(`{"v":`+c.values[i]+`}`, "v "+c.schema)), "v="), c.values[i+1])
		}
		tb.verify()
	}
}

// TestEventsOfDebezium reads one row of PostgreSQL, as Debezium 3.8 has sent it through both converters.
func TestEventsOfDebezium(t *testing.T) {
	read := func(name string) []byte {
		data, err := os.ReadFile("testdata/debezium/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return data
	}
	json, avro := newUpsertTable(t, tabledata.EnvelopeAuto), newUpsertTable(t, tabledata.EnvelopeAuto)
	row := json.add(read("event.json"))
	expect(t, avro.add(schema.Frame(avro.register(schema.Avro, string(read("event.avsc"))), read("event.avro"))), row)
	expect(t, avro.columns(), json.columns())
	for _, want := range []string{"price:decimal(12,2)", "free:string", "cash:decimal(38,2)", "token:uuid", "born:date", "coarse:timestamp ", "zoned:timestamptz", "days<element:date>"} {
		if !strings.Contains(json.columns(), want) || strings.Contains(row, " +") {
			t.Errorf("got the columns %s and the row %.300s, want %s, and neither bytes nor an error", json.columns(), row, want)
		}
	}
	old := newUpsertTable(t, "")
	old.add(schema.Frame(old.register(schema.Avro, string(read("event.avsc"))), read("event.avro")))
	if got := old.columns(); !strings.Contains(got, "born:int seen:long coarse:long zoned:string") {
		t.Errorf("an older table: got the columns %s, want the literal types", got)
	}
}

func TestWhatIsUnwrapped(t *testing.T) {
	before, after, op := `before ["null",`+record("Row", `id "int"`)+`]`, `after ["null","Row"]`, `op "string"`
	source, connector := "source "+record("Source"), "source "+record("Source", `connector "string"`)
	const event, whole = `"before":null,"after":{"id":1},"op":"u"`, "after={id=1} op=u"
	for _, c := range []struct {
		envelope            tabledata.Envelope
		schema, other, want string
	}{
		{tabledata.EnvelopeAuto, record("db.t.Envelope", before, after, op, source), `,"source":{}`, "id=1"},
		{tabledata.EnvelopeAuto, record("Renamed", before, after, op, connector), `,"source":{"connector":"x"}`, "id=1"},
		{tabledata.EnvelopeAuto, record("Audit", before, after, op, source), `,"source":{}`, whole + " source={}"},
		{tabledata.EnvelopeAuto, record("Envelope", before, after, op, `source "string"`), `,"source":"s"`, whole + " source=s"},
		{tabledata.EnvelopeAuto, record("Audit", before, after, op, connector, `actor "int"`), `,"source":{"connector":"x"},"actor":7`, whole + " source={connector=x} actor=7"},
		{tabledata.EnvelopeAuto, record("Envelope", before, after, op, source, `actor "int"`), `,"source":{},"actor":7`, whole + " source={} actor=7"},
		{tabledata.EnvelopeAuto, record("Envelope", before, after, op, connector, `actor "int"`), `,"source":{"connector":"x"},"actor":7`, "id=1 +raw"},
		{tabledata.EnvelopeAuto, record("Envelope", before, after, op), "", whole},
		{tabledata.EnvelopeDebezium, record("Short", before, after, op), "", "id=1"},
		{tabledata.EnvelopeDebezium, record("Other", before, `after "int"`, op), "", "error: table.envelope=debezium"},
		{tabledata.EnvelopeNone, record("Envelope", before, after, op, source), `,"source":{}`, whole + " source={}"},
		{"", record("Audit", before, after, op, `source "string"`, `actor "int"`), `,"source":"s","actor":7`, "id=1"},
	} {
		tb, text := newUpsertTable(t, c.envelope), "{"+event+c.other+"}"
		if strings.Contains(c.schema, "Other") {
			text = strings.Replace(text, `{"id":1}`, "1", 1)
		}
		expect(t, tb.add(tb.encode(tb.register(schema.Avro, c.schema), text)), c.want)
	}
}

func TestForcedDeleteNeedsNoSchema(t *testing.T) {
	converter := newUpsertTable(t, tabledata.EnvelopeDebezium).converter(false)
	for value, want := range map[string]bool{`{"before":{"op":"c"}, "op": "d"}`: true, `{"after":{"op":"d"},"op":"c"}`: false} {
		row, err := converter.Upsert(tabledata.Record{Key: []byte("k"), Value: []byte(value)})
		if deletes := row == nil; deletes != want || err != nil {
			t.Errorf("%s: got a delete: %t, and %v; want %t", value, deletes, err, want)
		}
	}
}

func TestPlaceholders(t *testing.T) {
	numbers := strings.ReplaceAll(fmt.Sprint([]byte(placeholder)), " ", ",")
	list := func(items string) string { return `"type":"array","items":{` + items + `}` }
	for _, c := range []struct{ schema, value string }{
		{`"type":"string"`, `"` + placeholder + `"`},
		{`"type":"bytes"`, `"X19kZWJleml1bV91bmF2YWlsYWJsZV92YWx1ZQ=="`},
		{named("string", "data.Json"), fmt.Sprintf("%q", fmt.Sprintf(`{%q:%[1]q}`, placeholder))},
		{`"type":"map","keys":{"type":"string"},"values":{"type":"string"}`, fmt.Sprintf(`{%q:%[1]q}`, placeholder)},
		{list(`"type":"string"`), `["` + placeholder + `"]`},
		{list(named("int32", "time.Date")), numbers},
		{list(named("string", "data.Uuid")), `["b68a35a7-17ad-35b3-af2a-ae46edb4545a"]`},
	} {
		tb := newUpsertTable(t, tabledata.EnvelopeAuto)
		r := tabledata.Record{Key: []byte("k"), Value: connectJSON(`{"n":1,"v":`+c.value+`}`, `n "type":"int32"`, "v "+c.schema)}
		expect(t, tb.addRecord(r), "n=1")
		converter := tb.converter(false)
		row, err := converter.Upsert(r)
		tb.must(err)
		converter.Complete(&r, func(int) tabledata.Value { return tabledata.Value{} })
		if reason := converter.Reason(row); !tabledata.IsIncomplete(reason) || !strings.Contains(reason, " v, ") || !converter.DecodingOf(row).HasBytes {
			t.Errorf("%s: got the error %q, want a mark for v, and the bytes", c.value, reason)
		}
	}
}

func TestPlaceholderAfterChangeOfColumns(t *testing.T) {
	// A field is its name, and the size of its value in the earlier record. In the later one, all have a placeholder.
	for _, c := range []struct{ earlier, later, want string }{
		{"a99 b99", "a b c", "a b"},
		{"a99 b99", "a", ""},
		{"a99 b99", "b a", ""},
		{"a99 b99 c99", "a c b", "a"},
		{"a99 b5", "a", "a"},
	} {
		event := func(fields string) tabledata.Record {
			var schemas, members []string
			for f := range strings.FieldsSeq(fields) {
				value := placeholder
				if size, err := strconv.Atoi(f[1:]); err == nil {
					value = strings.Repeat(f[:1], size)
				}
				schemas, members = append(schemas, f[:1]+` "type":"string"`), append(members, fmt.Sprintf("%q:%q", f[:1], value))
			}
			return tabledata.Record{Key: []byte("k"), Value: connectJSON("{"+strings.Join(members, ",")+"}", schemas...)}
		}
		tb, later := newUpsertTable(t, tabledata.EnvelopeAuto), event(c.later)
		tb.addRecord(event(c.earlier))
		tb.addRecord(later)
		converter, previous := tb.converter(false), tb.read(0)
		row, err := converter.Upsert(later)
		tb.must(err)
		converter.Complete(&later, func(column int) tabledata.Value {
			if !slices.Contains(converter.AppendNeeded(nil), column) {
				t.Errorf("got a request for column %d, want only %v", column, converter.AppendNeeded(nil))
			}
			return previous[column]
		})
		var got []string
		fields, values := tb.typed(row)
		for i, v := range values {
			if v.Valid {
				got = append(got, fields[i].Name)
			}
		}
		expect(t, strings.Join(got, " "), c.want)
	}
}

func TestKeyedTruncationIsAnErrorRow(t *testing.T) {
	converter := newUpsertTable(t, tabledata.EnvelopeDebezium).converter(false)
	row, err := converter.Upsert(tabledata.Record{Key: []byte("k"), Value: connectJSON(`{"op":"t"}`, `after "type":"string"`, `op "type":"string"`)})
	if err != nil || row == nil || converter.Truncates() || converter.Reason(row) == "" {
		t.Errorf("got the row %v and %v, want an error row", row, err)
	}
}

func TestKeyFormats(t *testing.T) {
	tb := newUpsertTable(t, tabledata.EnvelopeDebezium)
	avro := func(field, value string) []byte {
		return tb.encode(tb.register(schema.Avro, record("Key", field)), value)
	}
	connect := func(field, value string) []byte { return connectJSON(value, field) }
	format := func(key []byte, known ...tabledata.KeyFormat) *tabledata.KeyFormat {
		r := tabledata.Record{Key: key, Value: connectJSON(`{"op":"d"}`, `after "type":"string"`, `op "type":"string"`)}
		tb.addRecord(tabledata.Record{Key: key})
		converter := tb.converter(false)
		_, err := converter.Upsert(r)
		tb.must(err)
		f, err := converter.NewKeyFormat(&r, known)
		tb.must(err)
		return f
	}
	const one = `{"id":1}`
	for i, c := range []struct {
		old, new []byte
		same     bool
	}{
		{avro(`id "int"`, one), avro(`id "long"`, one), true},
		{avro(`id "int"`, one), avro(`id "int","default":0`, one), true},
		{avro(`id "int"`, one), avro(`id ["null","int"]`, one), false},
		{avro(`id "int"`, one), avro(`other "int"`, `{"other":1}`), false},
		{avro(`id "int"`, one), connect(`id "type":"int32"`, one), false},
		{connect(`id "type":"int16"`, one), connect(`id "type":"int64","default":0`, one), true},
		{connect("id "+named("int64", "time.Timestamp"), one), connect("id "+named("int64", "time.MicroTimestamp"), one), false},
		{connect(`id "type":"int32"`, one), []byte(one), false},
		{[]byte(one), []byte(`{"id":"1"}`), false},
		{[]byte(one), []byte(`{"id":1,"tenant":1}`), false},
	} {
		first := format(c.old)
		second := format(c.new, *first)
		if again := format(c.old, *first); again != nil || second == nil || (first.Shape == second.Shape) != c.same {
			t.Fatalf("case %d: got the formats %+v, %+v and %+v; want two, of the same shape: %t", i, first, second, again, c.same)
		}
		identity := tabledata.KeyIdentity{Formats: []tabledata.KeyFormat{*first, *second}}
		if want := tabledata.HashKey(c.old); c.same && (identity.Hash(c.old) != want || identity.Hash(c.new) != want) {
			t.Errorf("case %d: got the hashes %x and %x, want %x", i, identity.Hash(c.old), identity.Hash(c.new), want)
		}
	}
	if n, err := tb.layout.KeySchemas(); n != 9 || err != nil {
		t.Errorf("got %d schemas of keys and %v, want the 9 in Avro", n, err)
	}
}

// FuzzConnectJSON requires a row for any bytes, which a data file can hold.
func FuzzConnectJSON(f *testing.F) {
	f.Add(connectJSON(`{"v":[[1,"AQ=="]]}`, `v "type":"map","keys":{"type":"int8"},"values":{`+named("bytes", tabledata.ConnectTypes+"Decimal")+`}`))
	for _, text := range []string{`{`, `{"`, `{"schema"`, `{"schema":`, `{"schema":{"`, `{"schema":{},"payload":`, `{"schema":{"type":"array"},"payload":1}`, `{"op":"d`, `{"op":,"d"`} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		tb := newUpsertTable(t, tabledata.EnvelopeAuto)
		r := tabledata.Record{Key: data, Value: data}
		tb.addRecord(r)
		tb.verify()
		tb.layout.Envelope = tabledata.EnvelopeDebezium
		converter := tb.converter(false)
		if _, err := converter.Upsert(r); err == nil {
			_, err = converter.NewKeyFormat(&r, nil)
			tb.must(err)
		}
	})
}
