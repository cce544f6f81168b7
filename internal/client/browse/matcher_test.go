package browse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/client/filter"
	"millrace/internal/format/schema"
	"millrace/internal/format/schema/formats"
	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// testRegistry has schemas, whose ids count from 1.
type testRegistry []schema.Schema

func (r *testRegistry) add(t schema.Type, text string) (encode func(json string) []byte) {
	s := must(formats.Parse(t, schema.Source{Text: text}))
	*r = append(*r, s)
	id := int32(len(*r))
	return func(json string) []byte { return schema.Frame(id, must(s.Encode([]byte(json), schema.Options{}))) }
}

func (r *testRegistry) decoder() *serde.Decoder {
	return &serde.Decoder{Lookup: func(_ context.Context, _ string, ref schemas.Ref, _ bool) (serde.Schema, error) {
		if ref.ByGUID || int(ref.ID) > len(*r) {
			return serde.Schema{}, serde.ErrUnknownSchema
		}
		return serde.Schema{Schema: (*r)[ref.ID-1], ID: ref.ID}, nil
	}}
}

// printer returns one that collects the offsets of the matches.
func (r *testRegistry) printer(q Query, found *[]int) *Printer {
	return &Printer{Query: &q, Decoder: r.decoder(),
		Render: func(b []byte, r *kgo.Record, _ *serde.Reader) ([]byte, func(), error) {
			return fmt.Appendln(b, r.Offset), nil, nil
		},
		Write: func(text []byte) error {
			for line := range strings.FieldsSeq(string(text)) {
				*found = append(*found, must(strconv.Atoi(line)))
			}
			return nil
		},
	}
}

// search numbers the records, and returns the matches.
func (r *testRegistry) search(q Query, records ...*kgo.Record) (found []int, _ Tally) {
	for i := range records {
		records[i].Topic, records[i].Offset = "t", int64(i)
	}
	p := r.printer(q, &found)
	must(p.Print(context.Background(), records))
	return found, p.Tally
}

func filtered(text string) Query { return Query{Filter: must(filter.Compile(text))} }

func TestFiltersSeeTheTypesOfSchemas(t *testing.T) {
	var registry testRegistry
	protobuf := registry.add(schema.Protobuf, `syntax = "proto3"; import "google/protobuf/timestamp.proto";
		import "google/protobuf/duration.proto"; import "google/protobuf/wrappers.proto";
		message M { int64 id = 1; uint64 big = 2; google.protobuf.Timestamp at = 3; google.protobuf.Duration took = 4;
			double total = 5; double top = 6; map<int32, sint64> m = 7; google.protobuf.Int64Value w = 8; string s = 9; }`,
	)(`{"id":7,"big":"18446744073709551615","at":"2026-03-01T00:00:00.5Z","took":"90s","total":7,"top":"Infinity",
		"m":{"1":-2},"w":5,"s":"7"}`)
	logical := func(name, base, logicalType string) string {
		return fmt.Sprintf(`{"name":%q,"type":{"type":%q,"logicalType":%s}}`, name, base, logicalType)
	}
	avro := registry.add(schema.Avro, `{"type":"record","name":"R","fields":[`+strings.Join([]string{
		logical("at", "long", `"timestamp-millis"`), logical("local", "long", `"local-timestamp-micros"`),
		logical("day", "int", `"date"`), logical("clock", "int", `"time-millis"`),
		logical("price", "bytes", `"decimal","precision":10,"scale":2`),
		logical("large", "bytes", `"decimal","precision":30,"scale":2`),
		`{"name":"m","type":{"type":"map","values":["null",{"type":"long","logicalType":"timestamp-millis"}]}}`,
	}, ",")+`]}`)(`{"at":"2026-03-01T00:00:00.5Z","local":"2026-03-01T10:00:00","day":"2026-03-01","clock":"13:45:00",
		"price":19.99,"large":12345678901234567.89,"m":{"b":"2026-03-01T00:00:00.5Z","a":null}}`)
	decimals := registry.add(schema.Protobuf, `syntax = "proto3"; import "confluent/type/decimal.proto";
		import "google/type/decimal.proto"; message M { confluent.type.Decimal c = 1; google.type.Decimal g = 2; }`,
	)(`{"c":{"value":"+DE=","scale":2},"g":{"value":"19.990"}}`)
	described := registry.add(schema.JSON, `{"definitions":{"t":{"type":"string","format":"date-time"}},"properties":{
		"at":{"$ref":"#/definitions/t"},"all":{"items":{"anyOf":[{"type":"null"},{"$ref":"#/definitions/t"}]}}}}`,
	)(`{"at":"2026-03-01T00:00:00.5Z","all":["2026-03-01T01:00:00.5+01:00","soon"]}`)
	times := []string{
		`value.at > "2026-03-01T00:00:00Z"`, `value.at == "2026-03-01T01:00:00.500+01:00"`,
		`value.at > timestamp("2026-03-01T00:00:00Z")`, `value.at.getMonth() == 2`,
		`value.at - timestamp("2026-03-01T00:00:00Z") == duration("500ms")`,
		// These treat the field as the text that is shown.
		`value.at.startsWith("2026-03")`, `value.at > "2026-03" && value.at < "2027"`,
		`timestamp(value.at).getFullYear() == 2026`, `string(value.at).endsWith("Z")`,
	}
	for value, filters := range map[string][]string{
		string(protobuf): slices.Concat(times, []string{
			`value.id == 7`, `!(value.id != 7)`, `value.id < 100`, `value.id * 1.5 == 10.5`, `value.id in [6, 7]`,
			`value.id == "7"`, `int(value.id) == 7`, `value.id + "x" == "7x"`, `value.s != "8"`, `value.w + value.id == 12`,
			`value.big == 18446744073709551615u`, `value.big != 18446744073709551614u`, `value.big > value.id`,
			`value.took > duration("1m")`, `value.took < "100s"`, `value.total / 2 == 3.5`, `value.top > 1e300`,
			`value.top == "Infinity"`, `value.m[1] == -2`, `value.m["1"] == "-2"`, `value.m.all(k, k == 1)`,
		}),
		string(decimals): {
			`value.c == -19.99`, `value.c + value.g == 0`, `value.g == "19.99"`, `string(value.c) == "-19.99"`,
			`value.c.scale == 2 && has(value.g.value) && "value" in value.g`, `value.g == {"value": "19.990"}`,
		},
		string(described): slices.Concat(times, []string{`value.all[0] == value.at`, `value.all[1] == "soon"`}),
		string(avro): slices.Concat(times, []string{
			`value.local > value.at`, `value.local == "2026-03-01T10:00:00.000"`, `value.day == "2026-03-01"`,
			`value.day < value.at`, `value.clock > "09:00:00"`, `value.clock == duration("13h45m")`,
			`value.price == 19.99`, `value.price * 3 == 59.97`, `value.price + 0.01 == 20`, `double(value.price) == 19.99`,
			`int(value.price) == 19`, `string(value.price) == "19.99"`, `-value.price < 0`,
			`value.large == 12345678901234567.89`, `value.large != 12345678901234567.88`, `value.m.b == value.at`,
		}),
	} {
		for _, text := range filters {
			if found, tally := registry.search(filtered(text), &kgo.Record{Value: []byte(value)}); len(found) != 1 {
				t.Errorf("%s for schema %d: got no match and %+v, want a match", text, value[4], tally)
			}
		}
	}
}

func TestFieldsInQuotesBesideStrings(t *testing.T) {
	var registry testRegistry
	r := &kgo.Record{
		Key: registry.add(schema.Avro, `{"type":"int","logicalType":"time-millis"}`)(`"12:30:00"`),
		Value: registry.add(schema.Protobuf, `syntax = "proto3"; import "google/protobuf/timestamp.proto";
			import "google/protobuf/duration.proto"; message M { google.protobuf.Timestamp at = 1;
			google.protobuf.Timestamp midnight = 2; google.protobuf.Duration took = 3; repeated double d = 4; }`,
		)(`{"at":"2026-03-01T12:00:00Z","midnight":"2026-03-01T00:00:00Z","took":"1.5s",
			"d":["NaN","Infinity","-Infinity"]}`),
	}
	for want, filters := range map[string][]string{
		"true": {
			`value.at < "2026-03-01 23:00:00"`, `value.at == "2026-03-01T12:00:00"`, `"2026-03-01 13:00" > value.at`,
			`value.at == "2026-03-01T14:00+02:00"`, `value.at == "1772366400000"`,
			`value.at >= "2026-03-01"`, `value.midnight > "2026-03-01"`, `value.at > "2026-03"`, `value.at > ""`,
			`value.at < "2026-03-01T13"`, `key > "9:00"`, `key == "12:30"`, `key < "13"`, `value.took < "1d"`,
			`value.d[0] == "NaN"`, `"NaN" in value.d`, `value.d[1] == "Infinity"`, `value.d[2] == "-Infinity"`,
		},
		"false": {
			`value.at > "2026-03-01 12:00:00"`, `value.at < "2026-03"`, `key < "9:00"`,
			`value.d[0] != "NaN"`, `value.d[1] == "NaN"`, `value.d[0] == "Infinity"`, `value.d[0] == value.d[0]`,
		},
		"unjudged": {
			`value.at > "yesterday"`, `"03/01/2026" < value.at`, `key > "9am"`, `value.took > "1 minute"`,
			`value.at != "soon"`, `value.at == "soon"`,
		},
	} {
		for _, text := range filters {
			found, tally := registry.search(filtered(text), r)
			got := fmt.Sprint(len(found) == 1)
			if tally.Unjudged > 0 && strings.Contains(tally.WhyUnjudged, "cannot be read as a time") {
				got = "unjudged"
			} else if tally.Unjudged+tally.Absent > 0 {
				got = fmt.Sprintf("%+v", tally)
			}
			if got != want {
				t.Errorf("%s: got %s, want %s", text, got, want)
			}
		}
	}
}

func TestKeysAreFoundAsTheyWereProduced(t *testing.T) {
	var registry testRegistry
	const avro = `{"type":"record","name":"K","fields":[{"name":"id","type":"long"},
		{"name":"zone","type":"string","default":%q},
		{"name":"m","type":{"type":"map","values":"int"},"default":{"a":1,"z":2}}]}`
	eu, us := registry.add(schema.Avro, fmt.Sprintf(avro, "eu")), registry.add(schema.Avro, fmt.Sprintf(avro, "us"))
	protobuf := registry.add(schema.Protobuf, `syntax = "proto3"; message K { int64 id = 1; string zone = 2; }`)
	var records []*kgo.Record
	for _, key := range [][]byte{
		eu(`{"id":7}`), us(`{"id":7}`), protobuf(`{"id":7}`), eu(`{"id":8}`), eu(`{"id":7,"zone":"us"}`),
		schema.Frame(1, []byte("\x0e\x04eu\x04\x02z\x04\x02a\x02\x00")), // the first key, with its map in another order
	} {
		records = append(records, &kgo.Record{Key: key})
	}
	for key, want := range map[string][]int{
		`{"id":7}`: {0, 1, 2, 5}, `{"id":7,"zone":"us"}`: {1, 4}, `{"id":8}`: {3}, `{"id":7,"other":1}`: nil, `7`: nil,
	} {
		found, tally := registry.search(Query{Key: []byte(key)}, records...)
		if !slices.Equal(found, want) || tally.Unjudged > 0 {
			t.Errorf("%s: got %v and %+v, want %v", key, found, tally, want)
		}
	}
}

func TestRecordsThatCannotBeJudgedAreCounted(t *testing.T) {
	var registry testRegistry
	encode := registry.add(schema.Protobuf, `syntax = "proto3"; import "google/protobuf/any.proto";
		message M { string customer = 1; google.protobuf.Any detail = 2; }`)
	records := []*kgo.Record{
		{Value: encode(`{"customer":"ann"}`)},
		{Value: append(encode(`{"customer":"ann"}`), "\x12\x05\x0a\x03t/X"...)},
		{Value: schema.Frame(99, []byte("of an unknown schema"))},
		{Value: []byte(`{"other":1}`)},
		{},
	}
	for i, c := range []struct {
		query            Query
		found            []int
		unjudged, absent int64
	}{
		{filtered(`value.customer == "ann"`), []int{0}, 2, 2},
		{filtered(`value.customer == "ann" && offset != 1`), []int{0}, 1, 2},
		{filtered(`value.customer > 1 || offset == 3`), []int{3}, 3, 1},
		{filtered(`valueText.contains("ann")`), []int{0, 1}, 1, 0},
		{Query{Phrase: must(ParsePhrase("customer"))}, []int{0}, 2, 0},
		{Query{Key: []byte("k"), Phrase: must(ParsePhrase("customer"))}, nil, 0, 0},
	} {
		found, tally := registry.search(c.query, records...)
		if want := (Counts{5, c.unjudged, c.absent}); !slices.Equal(found, c.found) || tally.Counts != want {
			t.Errorf("case %d: got %v and %+v, want %v and %+v", i, found, tally, c.found, want)
		}
		if warning := tally.Warning(&c.query, 1); strings.Contains(warning, "not judge") != (c.unjudged > 0) {
			t.Errorf("case %d: got the warning %q, want one for %d records", i, warning, c.unjudged)
		}
	}
}

func TestKeysAreFoundAsTheyAreShown(t *testing.T) {
	var registry testRegistry
	var records []*kgo.Record
	for _, key := range [][]byte{
		[]byte("alice"),
		registry.add(schema.Avro, `"string"`)(`"alice"`),
		registry.add(schema.Avro, `"long"`)(`7`),
		registry.add(schema.Protobuf, `syntax = "proto3"; message K { int64 id = 1; string zone = 2; }`)(`{"id":7,"zone":"a"}`),
		[]byte(`{"id": 8}`),
		[]byte("\x00\x00\x01\x8b\xcf\xe5\x68\x00"), // an int64 that looks as if it had a schema id
		nil,
	} {
		records = append(records, &kgo.Record{Key: key})
	}
	for key, want := range map[string][]int{
		`alice`: {0, 1}, `"alice"`: {1}, `7`: {2}, `{"id":"7","zone":"a"}`: {3}, `{ "zone": "a", "id": 7 }`: {3},
		`{"id":8}`: {4}, `{"id":7}`: nil, `Alice`: nil, ``: nil,
	} {
		found, tally := registry.search(Query{Key: []byte(key)}, records...)
		if !slices.Equal(found, want) || tally.Unjudged > 0 {
			t.Errorf("%s: got %v and %+v, want %v", key, found, tally, want)
		}
	}
	if found, _ := registry.search(Query{Key: []byte("alice"), ExactKey: true}, records...); len(found) != 1 {
		t.Errorf("got %v for the exact bytes, want only the first record", found)
	}
}

func TestPhrases(t *testing.T) {
	const order = `{"name":"Smith,John","note":"a: b","tags":["x",1],"address":{"city":"M\u00fcnchen"}}`
	for _, c := range []struct {
		phrase, value string
		want          bool
	}{
		{"οδος", "ΟΔΟΣ", true}, {"ΟΔΟΣ", "οδος", true}, {"STRASSE", "Straße", true}, {"Key", "bad kEY", true},
		{"münchen", order, true}, {`"name": "Smith`, order, true}, {`note": "a: b"`, order, true},
		{`John",   "note": "a: b",   "tags": [     "x",     1   ]`, order, true}, {`: {  "city"`, order, true},
		{`"a":1`, `{"a": 1}`, true}, {`"a": 1`, `{"a" :1}`, true},
		{"Smith, John", order, false}, {`"note": "a:b"`, order, false}, {`"name": "Jones`, order, false},
	} {
		var registry testRegistry
		found, _ := registry.search(Query{Phrase: must(ParsePhrase(c.phrase))}, &kgo.Record{Value: []byte(c.value)})
		if got := len(found) == 1; got != c.want {
			t.Errorf("%s in %s: got %v, want %v", c.phrase, c.value, got, c.want)
		}
	}
}

func TestPrinterKeepsTheOrderAndStopsAtItsLimit(t *testing.T) {
	var records []*kgo.Record
	var want []int
	for i := range 5 * chunkRecords {
		records = append(records, &kgo.Record{Offset: int64(i), Value: []byte(`{"n":"text"}`)})
		if i%100 == 0 {
			want = append(want, i)
		}
	}
	broken := errors.New("a record after the limit")
	for _, limit := range []int{1, 11, 30, len(want)} {
		var found []int
		p := new(testRegistry).printer(filtered(`offset % 100 == 0 || value.n > 1`), &found)
		render, last := p.Render, want[limit-1]
		p.Limit, p.Render = int64(limit), func(b []byte, r *kgo.Record, reader *serde.Reader) ([]byte, func(), error) {
			if r.Offset > int64(last) {
				return nil, nil, broken
			}
			if r.Offset%700 == 0 { // so that a pass ends early
				b = append(b, strings.Repeat(" ", maxRendered)...)
			}
			return render(b, r, reader)
		}
		done, err := p.Print(t.Context(), records)
		if err != nil || done != last+1 || !slices.Equal(found, want[:limit]) || p.Unjudged != int64(done-limit) {
			t.Errorf("limit %d: got %v, %d records, %+v and %v, want %v and %d records", limit, found, done, p.Counts, err,
				want[:limit], last+1)
		}
	}
}
