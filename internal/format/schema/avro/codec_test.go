package avro

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"strings"
	"testing"

	"millrace/internal/format/schema"
)

func mustParse(t testing.TB, text string, imports ...schema.Import) schema.Schema {
	t.Helper()
	s, err := Parse(schema.Source{Text: text, Imports: imports})
	if err != nil {
		t.Fatalf("parsing %s: %v", shorten(text), err)
	}
	return s
}

func wantError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got error %v, want one with %q", shorten(what), err, want)
	}
}

// record returns the record R with the given fields.
func record(fields ...string) string {
	return `{"type":"record","name":"R","fields":[` + strings.Join(fields, ",") + `]}`
}

func logical(base, name string) string { return `{"type":"` + base + `","logicalType":"` + name + `"}` }

const (
	money      = `{"type":"bytes","logicalType":"decimal","precision":5,"scale":2}`
	linkedList = `{"type":"record","name":"L","fields":[{"name":"next","type":["null","L"]}]}`
	twoRecords = `[{"type":"record","name":"n.A","fields":[{"name":"a","type":"int"}]},{"type":"record","name":"n.B","fields":[{"name":"b","type":"int"}]}]`
)

// The payloads are worked out from the Avro specification. An empty avroJSON is the same as plain.
var conversions = []struct{ schema, payload, plain, avroJSON string }{
	{`"null"`, "", `null`, ""},
	{`"boolean"`, "01", `true`, ""},
	{`"int"`, "7f", `-64`, ""},
	{`"long"`, "feffffffffffffffff01", `9223372036854775807`, ""},
	{`"float"`, "cdcccc3d", `0.1`, ""},
	{`"double"`, "000000000000f0ff", `"-Infinity"`, ""},
	{`"string"`, "08c3a9220a", `"é\"\n"`, ""},
	{`"bytes"`, "0600ff41", `"\u0000\u00ffA"`, ""},
	{`"bytes"`, "00", `""`, ""},
	{`{"type":"fixed","name":"F","size":2}`, "4142", `"AB"`, ""},
	{`{"type":"fixed","name":"F","size":0}`, "", `""`, ""},
	{`{"type":"enum","name":"E","symbols":["A","Größe"]}`, "02", `"Größe"`, ""},
	{`{"type":"array","items":"int"}`, "04020400", `[1,2]`, ""},
	{`{"type":"array","items":"int"}`, "00", `[]`, ""},
	{`{"type":"map","values":["null","int"]}`, "020261020200", `{"a":1}`, `{"a":{"int":1}}`},
	{`["null","long","double"]`, "040000000000000040", `2.0`, `{"double":2.0}`},
	{`["int","long"]`, "028080808010", `2147483648`, `{"long":2147483648}`},
	{`["int",{"type":"map","values":"int"}]`, "020206696e740200", `{"map":{"int":1}}`, ""},
	{`["null",{"type":"enum","name":"E","symbols":[]}]`, "00", `null`, ""},
	{twoRecords, "0202", `{"b":1}`, `{"n.B":{"b":1}}`},
	{linkedList, "0200", `{"next":{"next":null}}`, `{"next":{"L":{"next":null}}}`},
	{record(`{"name":"z","type":"int","aliases":["名"]}`, `{"name":"名","type":"int"}`), "0204", `{"z":1,"名":2}`, ""},
	{record(), "", `{}`, ""},
	{money, "0404e2", `12.50`, `"\u0004\u00e2"`},
	{money, "0231", `0.49`, `"\u0031"`},
	{money, "0280", `-1.28`, `"\u0080"`},
	{money, "0200", `0.00`, `"\u0000"`},
	{`{"type":"fixed","name":"F","size":2,"logicalType":"decimal","precision":4}`, "ffff", `-1`, `"\u00ff\u00ff"`},
	{`{"type":"bytes","logicalType":"decimal","precision":1,"scale":2}`, "0241", `"A"`, ""},
	{logical("int", "date"), "01", `"1969-12-31"`, `-1`},
	{logical("int", "time-millis"), "d20f", `"00:00:01.001"`, `1001`},
	{logical("long", "timestamp-millis"), "01", `"1969-12-31T23:59:59.999Z"`, `-1`},
	{logical("long", "local-timestamp-micros"), "02", `"1970-01-01T00:00:00.000001"`, `1`},
	{logical("long", "unheard-of"), "02", `1`, ""},
	{`{"type":"fixed","name":"F","size":16,"logicalType":"uuid"}`, strings.Repeat("41", 16), `"41414141-4141-4141-4141-414141414141"`, `"AAAAAAAAAAAAAAAA"`},
}

func TestConversions(t *testing.T) {
	for _, c := range conversions {
		s := mustParse(t, c.schema)
		payload, _ := hex.DecodeString(c.payload)
		if err := s.Validate(payload); err != nil {
			t.Errorf("%s: validating %s: %v", c.schema, c.payload, err)
		}
		for _, o := range []schema.Options{{}, {AvroJSON: true}} {
			want := c.plain
			if o.AvroJSON && c.avroJSON != "" {
				want = c.avroJSON
			}
			if got, err := s.Decode(payload, o); err != nil || string(got) != want {
				t.Errorf("%s, %+v: decoded %s, %v; want %s", c.schema, o, got, err, want)
			}
			if got, err := s.Encode([]byte(want), o); err != nil || hex.EncodeToString(got) != c.payload {
				t.Errorf("%s, %+v: encoded %s as %x, %v; want %s", c.schema, o, want, got, err, c.payload)
			}
		}
	}
}

func TestTimesOutOfRangeAreShownAsNumbers(t *testing.T) {
	for _, c := range []struct{ schema, payload, want string }{
		{logical("int", "time-millis"), "01", `-1`},
		{logical("long", "timestamp-millis"), "feffffffffffffffff01", `9223372036854775807`},
	} {
		payload, _ := hex.DecodeString(c.payload)
		if got, err := mustParse(t, c.schema).Decode(payload, schema.Options{}); err != nil || string(got) != c.want {
			t.Errorf("%s: decoded %s, %v; want %s", c.schema, got, err, c.want)
		}
	}
}

func TestEncodeAcceptsOtherForms(t *testing.T) {
	defaults := record(`{"name":"a","type":["null","int"],"default":1}`, `{"name":"b","type":["int","null"]}`,
		`{"name":"c","type":`+money+`,"default":"1"}`, `{"name":"d","type":"float","default":"Infinity"}`)
	for _, c := range []struct {
		schema, json, payload string
		avroJSON              bool
	}{
		{defaults, `{}`, "02020202310000807f", false},
		{`["null","int"]`, `{"int":1}`, "0202", false},
		{`["null","int"]`, `1`, "0202", true},
		{twoRecords, `{"B":{"b":1}}`, "0202", true},
		{money, `"1.25e1"`, "0404e2", false},
		{money, `12.5`, "0404e2", true},
		{logical("long", "timestamp-millis"), `"1970-01-01T01:00:00.0019+01:00"`, "02", true},
		{logical("long", "timestamp-millis"), `1`, "02", false},
	} {
		got, err := mustParse(t, c.schema).Encode([]byte(c.json), schema.Options{AvroJSON: c.avroJSON})
		if err != nil || hex.EncodeToString(got) != c.payload {
			t.Errorf("%s: encoded %s as %x, %v; want %s", c.schema, c.json, got, err, c.payload)
		}
	}
}

func TestEncodeErrors(t *testing.T) {
	nested := record(`{"name":"items","type":{"type":"array","items":["null",{"type":"record","name":"I","fields":[{"name":"n","type":"int"}]}]}}`)
	for _, c := range []struct{ schema, json, want string }{
		{nested, `{"items":[null,{"n":"1"}]}`, `field "items.1.n": expected int, got "1"`},
		{nested, `{"items":[3]}`, `expected [null, I], got 3`},
		{nested, `{}`, `field "items": it is missing and has no default`},
		{nested, `{"item":[]}`, `field "item": record R has no such field; it has items`},
		{nested, `{"items":[]} x`, `invalid JSON at line 1, column 14`},
		{`"int"`, `2147483648`, "out of range"},
		{`"int"`, `1.5`, "expected int, got 1.5"},
		{`"float"`, `1e39`, "out of range"},
		{`"bytes"`, `"€"`, "is not a byte"},
		{`["null",{"type":"enum","name":"E","symbols":["A","B"]}]`, `"C"`, `expected enum E (A, B), got "C"`},
		{record(`{"name":"f","type":{"type":"fixed","name":"F","size":2},"default":""}`), `{}`, "its default cannot be used: fixed F needs 2 bytes"},
		{money, `1.234`, "more than 2 digits after the point"},
		{money, `1e3`, "does not fit"},
		{money, `1e999999999`, "not a decimal number"},
		{logical("int", "date"), `"tomorrow"`, `such as "2024-02-29"`},
		{nested, `{"items":[` + strings.Repeat("0,", maxJSONValues) + "0]}", "more than 1048576 values"},
		{linkedList, strings.Repeat(`{"next":`, 2000) + "null" + strings.Repeat("}", 2000), "nested more than"},
	} {
		_, err := mustParse(t, c.schema).Encode([]byte(c.json), schema.Options{})
		wantError(t, c.json, err, c.want)
	}
}

func TestInvalidPayloads(t *testing.T) {
	for _, c := range []struct{ schema, payload, want string }{
		{record(`{"name":"s","type":"string"}`), "0841", `field "s": the payload ends too early`},
		{`"string"`, "01", "negative"},
		{`"int"`, "0202", "1 bytes remain"},
		{`"int"`, "8080808010", "out of range"},
		{`"long"`, strings.Repeat("ff", 11), "more than 64 bits"},
		{`"boolean"`, "02", "not a boolean"},
		{`["null","int"]`, "04", "index 2 is out of range"},
		{`{"type":"enum","name":"E","symbols":[]}`, "00", "index 0 is out of range"},
		{`{"type":"fixed","name":"F","size":2000000000}`, "00", "ends too early"},
		{linkedList, strings.Repeat("02", 100_000), "nested more than"},
		{record(`{"name":"self","type":"R"}`), "", "too large"},
	} {
		payload, _ := hex.DecodeString(c.payload)
		wantError(t, c.schema, mustParse(t, c.schema).Validate(payload), c.want)
	}
}

// doubling returns a schema whose only value has 2^levels empty records.
func doubling(levels int, suffix string) string {
	text := `{"type":"record","name":"D0","fields":[]}`
	for i := 1; i <= levels; i++ {
		text = fmt.Sprintf(`{"type":"record","name":"D%d","fields":[{"name":"a","type":%s%s},{"name":"b","type":"D%d"%[3]s}]}`, i, text, suffix, i-1)
	}
	return text
}

func TestExpansionIsBounded(t *testing.T) {
	var manyArrays []byte
	for range 1000 {
		manyArrays = append(binary.AppendVarint(manyArrays, 4000), 0)
	}
	for text, payload := range map[string][]byte{
		`{"type":"array","items":"null"}`:                          append(binary.AppendVarint(nil, 1<<62), 0),
		`{"type":"array","items":{"type":"array","items":"null"}}`: append(append(binary.AppendVarint(nil, 1000), manyArrays...), 0),
		doubling(60, ""): nil,
	} {
		if _, err := mustParse(t, text).Decode(payload, schema.Options{}); !errors.Is(err, errExpansion) {
			t.Errorf("decoding %s: got %v, want %v", shorten(text), err, errExpansion)
		}
	}
	if _, err := mustParse(t, doubling(60, `,"default":{}`)).Encode([]byte(`{}`), schema.Options{}); !errors.Is(err, errExpansion) {
		t.Errorf("encoding nested defaults: got %v, want %v", err, errExpansion)
	}
	// Both records accept every level but the last, so a search without a budget would take 2^60 steps.
	ambiguous := `[{"type":"record","name":"A","fields":[{"name":"x","type":["A","B"]}]},{"type":"record","name":"B","fields":[{"name":"x","type":["A","B"]}]}]`
	_, err := mustParse(t, ambiguous).Encode([]byte(strings.Repeat(`{"x":`, 60)+"1"+strings.Repeat("}", 60)), schema.Options{})
	if !errors.Is(err, errExpansion) {
		t.Errorf("encoding for ambiguous unions: got %v, want %v", err, errExpansion)
	}
}

func TestRecordName(t *testing.T) {
	for _, c := range []struct {
		schema  string
		payload []byte
		want    string
	}{{linkedList, nil, "L"}, {`"int"`, nil, ""}, {twoRecords, []byte{2, 2}, "n.B"}, {twoRecords, []byte{4}, ""}} {
		if got := mustParse(t, c.schema).RecordName(c.payload); got != c.want {
			t.Errorf("%s, %x: got %q, want %q", c.schema, c.payload, got, c.want)
		}
	}
}
