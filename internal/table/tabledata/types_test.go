package tabledata_test

import (
	"fmt"
	"strings"
	"testing"

	"millrace/internal/backend/parquetfile"
	"millrace/internal/format/schema"
	"millrace/internal/table/tabledata"
)

var typeCases = []struct {
	name                      string
	format                    schema.Type
	text, value, columns, row string
}{
	{"avro primitives", schema.Avro,
		record("R", `b "boolean"`, `i "int"`, `l "long"`, `f "float"`, `d "double"`, `s "string"`, `y "bytes"`, `n "null"`,
			`e {"type":"enum","name":"E","symbols":["A","B"]}`, `x {"type":"fixed","name":"X","size":2}`),
		`{"b":true,"i":-2147483648,"l":9223372036854775807,"f":1.5,"d":"NaN","s":"é","y":"","e":"B","x":"ab"}`,
		"b:boolean i:int l:long f:float d:double s:string y:binary e:string x:fixed[2]",
		"b=1 i=-2147483648 l=9223372036854775807 f=1.5 d=NaN s=é y=0x e=B x=0x6162"},
	{"avro times", schema.Avro,
		record("R", "d "+logical("int", "date"), "t "+logical("int", "time-millis"), "ms "+logical("long", "timestamp-millis"),
			"ns "+logical("long", "timestamp-nanos"), "l "+logical("long", "local-timestamp-micros")),
		`{"d":-3,"t":5,"ms":7,"ns":-1,"l":9}`, "d:date t:long ms:timestamptz ns:timestamptz l:timestamp", "d=-3 t=5000 ms=7000 ns=-1 l=9 +raw"},
	{"avro decimals and uuid", schema.Avro,
		record("R", "a "+decimal(4, 2), "b "+decimal(50, 1), "c "+decimal(38, 0), `u {"type":"fixed","name":"U","size":16,"logicalType":"uuid"}`),
		`{"a":-99.99,"b":1.5,"c":` + strings.Repeat("9", 38) + `,"u":"123e4567-e89b-12d3-a456-426614174000"}`,
		"a:decimal(4,2) b:string c:decimal(38,0) u:uuid", "a=0xd8f1 b=1.5 c=0x4b3b4ca85a86c47a098a223fffffffff u=0x123e4567e89b12d3a456426614174000"},
	{"avro nested", schema.Avro,
		record("R", `m {"type":"map","values":{"type":"array","items":["int","null"]}}`, `u ["null","int",`+record("a.P", `x "int"`)+`]`, "e "+record("E")),
		`{"m":{"k":[1,null,3,4,5]},"u":{"x":1},"e":{}}`,
		"m<key:string value<element:int>> u<int:int P<x:int>> e<_empty:boolean>", "m=[k [1 null 3 4 5]] u={P={x=1}} e={}"},
	{"avro recursion", schema.Avro, record("R", `m {"type":"map","values":"float"}`, `r {"type":"array","items":"R"}`, `s "string"`),
		`{"m":{},"r":[{"m":{"k":0.1},"r":[{"m":{},"r":[],"s":"c"}],"s":"b"}],"s":"a"}`,
		"m<key:string value:float> r<element:string> s:string", `m=[] r=[{"m":{"k":0.1},"r":[{"m":{},"r":[],"s":"c"}],"s":"b"}] s=a`},
	{"avro string", schema.Avro, `"string"`, `"x"`, "value:string", "value=x"},
	{"avro events", schema.Avro, "[" + record("a.E", `x "int"`) + "," + record("b.E", `y "int"`) + "]", `{"y":1}`, "a_E<x:int> b_E<y:int>", "b_E={y=1}"},

	{"protobuf integers", schema.Protobuf,
		message("int32 a=1; sint32 b=2; sfixed32 c=3; uint32 d=4; fixed32 e=5; int64 f=6; sint64 g=7; sfixed64 h=8; uint64 i=9; fixed64 j=100;"),
		`{"a":-1,"b":-2,"c":-3,"d":4294967295,"e":4294967294,"f":-6,"g":-7,"h":-8,"i":"18446744073709551615","j":1}`,
		"a:int b:int c:int d:long e:long f:long g:long h:long i:decimal(20,0) j:decimal(20,0)",
		"a=-1 b=-2 c=-3 d=4294967295 e=4294967294 f=-6 g=-7 h=-8 i=0x00ffffffffffffffff j=0x01"},
	{"protobuf presence", schema.Protobuf,
		message("enum E {A=0; B=1;} E e=1; string s=2; optional int32 o=3; oneof k {bool x=4; bytes y=5;} repeated E r=6; float f=7; double d=8;"),
		`{"x":false,"r":["B",7],"f":1.5,"d":-2.5}`,
		"e:string s:string o:int x:boolean y:binary r<element:string> f:float d:double", "e=A s= x=0 r=[B 7] f=1.5 d=-2.5"},
	{"protobuf nested", schema.Protobuf, message("message P {int32 x=1;} map<int32,P> m=1; repeated P r=2; P p=3; M self=4;"),
		`{"m":{"0":{},"2":{"x":3}},"r":[{"x":1},{}],"self":{"p":{"x":1}}}`,
		"m<key:int value<x:int>> r<element<x:int>> p<x:int> self:string", `m=[0 {x=0} 2 {x=3}] r=[{x=1} {x=0}] self={"m":{},"r":[],"p":{"x":1}}`},
	{"protobuf well-known", schema.Protobuf,
		message("google.protobuf.Timestamp t=1; google.protobuf.Int32Value w=2; google.protobuf.Struct s=3; google.type.Date d=4; confluent.type.Decimal c=5;",
			"google/protobuf/timestamp", "google/protobuf/wrappers", "google/protobuf/struct", "google/type/date", "confluent/type/decimal"),
		`{"t":"1969-12-31T23:59:59.5Z","w":0,"s":{"b":[1],"a":null},"d":{"year":1970,"month":2,"day":1},"c":{"value":"/w==","scale":2}}`,
		"t:timestamptz w:int s:string d:date c:string", `t=-500000 w=0 s={"a":null,"b":[1]} d=31 c=-0.01`},
	{"protobuf group", schema.Protobuf, `syntax="proto2"; message M {optional group G=1 {required int32 x=2;} map<string,int32> m=3;}`,
		`{"g":{"x":1},"m":{"":0}}`, "g<x:int> m<key:string value:int>", "g={x=1} m=[ 0]"},

	{"json primitives", schema.JSON,
		object(`"b":{"type":"boolean"},"e":{"enum":["x",null]},"i":{"type":"integer"},"n":{"type":"number"},"s":{"type":["string","null"]}`),
		`{"s":"a\"\u00e9","b":true,"e":"x","i":9007199254740993.0,"n":1e-2}`,
		"b:boolean e:string i:long n:double s:string", `b=1 e=x i=9007199254740993 n=0.01 s=a"é`},
	{"json formats", schema.JSON, `{"$schema":"https://json-schema.org/draft/2020-12/schema","properties":{"d":{"type":"string","format":"date"},
		"t":{"items":{"anyOf":[{"type":"null"},{"type":"string","format":"date-time"}]}}}}`,
		`{"d":"1969-12-31","t":["1970-01-01T01:00:01+01:00","1970-01-01 00:00:00.5"]}`, "d:date t<element:timestamptz>", "d=-1 t=[1000000 500000] +raw"},
	{"json nested", schema.JSON,
		object(`"a":{},"m":{"additionalProperties":{"type":"integer"}},"o":{"type":"object"},"r":{"$ref":"#"},"u":{"type":["integer","string"]}`),
		`{"a":"x","m":{"k":1,"l":2},"o":{"x":["}"]},"r":{"u":1},"u":"s"}`,
		"a:string m<key:string value:long> o:string r:string u<integer:long string:string>", `a="x" m=[k 1 l 2] o={"x":["}"]} r={"u":1} u={string=s}`},
	{"json base type", schema.JSON, `{"definitions":{"B":` + object(`"id":{"type":"integer"}`) + `},"allOf":[{"$ref":"#/definitions/B"},` +
		object(`"c":{"allOf":[{"$ref":"#/definitions/B"},`+object(`"x":{"const":1}`)+`]}`) + `]}`,
		`{"id":1,"c":{"id":2,"x":1}}`, "c<id:long x:long> id:long", "c={id=2 x=1} id=1"},
	{"json names", schema.JSON, object(`"":{},"ID":{},"_pos":{},"a.b":{},"id":{},"kafka_offset":{}`), `{"id":1,"ID":2,"kafka_offset":3}`,
		"_:string ID:string _pos_2:string a_b:string id_2:string kafka_offset_2:string", "ID=2 id_2=1 kafka_offset_2=3"},
}

func TestTypes(t *testing.T) {
	for _, c := range typeCases {
		t.Run(c.name, func(t *testing.T) {
			tb := newTable(t)
			expect(t, tb.add(tb.encode(tb.register(c.format, c.text), c.value)), c.row)
			expect(t, tb.columns(), c.columns)
			tb.verify()
		})
	}
}

func TestUnusualPayloads(t *testing.T) {
	proto := message("message P {int32 x=1; int32 y=2;} P p=1; oneof k {int32 a=2; int32 b=3;} repeated int32 r=4;")
	integer := object(`"i":{"type":"integer"}`)
	for _, c := range []struct {
		name                string
		format              schema.Type
		text, payload, want string
	}{
		{"invalid UTF-8", schema.Avro, record("R", `i "int"`, "p "+record("P", `s "string"`)), "\x02\x02\xff", "i=1 p={} +error: field p.s: the string is not valid"},
		{"trailing bytes", schema.Avro, `"int"`, "\x02\x02", "error: 1 bytes remain"},
		{"decimal 100", schema.Avro, decimal(2, 0), "\x02\x64", "error: more digits"},
		{"decimal -100", schema.Avro, decimal(2, 0), "\x02\x9c", "error: more digits"},
		{"padded decimal", schema.Avro, decimal(2, 0), "\x28" + strings.Repeat("\xff", 20), "value=0xff"},
		{"timestamp overflow", schema.Avro, logical("long", "timestamp-millis"), strings.Repeat("\xff", 9) + "\x01", "error: out of range"},
		{"billions of nulls", schema.Avro, `{"type":"array","items":"null"}`, "\xfe\xff\xff\xff\x7f\x00", "error: too large"},
		{"deep recursion", schema.Avro, record("R", `r ["null","R"]`), strings.Repeat("\x02", 5000) + "\x00", "error: nested more than"},
		{"repeated key", schema.Avro, `{"type":"map","values":"int"}`, "\x06\x02a\x02\x02b\x04\x02a\x06\x00", "value=[a 3 b 2] +raw"},
		{"merged message", schema.Protobuf, proto, "\x00\x0a\x02\x08\x01\x0a\x02\x10\x02", "p={x=1 y=2} r=[]"},
		{"field split over occurrences", schema.Protobuf, proto, "\x00\x0a\x01\x08\x0a\x01\x01", "error: field p: the value is truncated"},
		{"last of oneof", schema.Protobuf, proto, "\x00\x18\x01\x10\x02", "a=2 r=[]"},
		{"packed and not", schema.Protobuf, proto, "\x00\x20\x01\x22\x02\x02\x03", "r=[1 2 3]"},
		{"unknown field", schema.Protobuf, proto, "\x00\x48\x01", "r=[] +raw"},
		{"inner message", schema.Protobuf, proto, "\x04\x00\x00\x08\x05", "x=5 y=0"},
		{"wire type", schema.Protobuf, proto, "\x00\x08\x01", "error: field p: the value has wire type 0"},
		{"undeclared property", schema.JSON, integer, ` { "x" : [ {"i":2} ] , "\u0069" : 1 } `, "i=1 +raw"},
		{"wrong type", schema.JSON, integer, `{"i":"1"}`, "error: field i: got string, want integer"},
		{"fraction", schema.JSON, integer, `{"i":1.5}`, "error: not an integer"},
		{"huge exponent", schema.JSON, integer, `{"i":1e999999999}`, "error: not an integer"},
		{"truncated", schema.JSON, integer, `{"i":1`, "error: invalid JSON"},
	} {
		t.Run(c.name, func(t *testing.T) {
			tb := newTable(t)
			expect(t, tb.add(schema.Frame(tb.register(c.format, c.text), []byte(c.payload))), c.want)
			tb.verify()
		})
	}
}

// FuzzConvert checks that any payload gives a row that survives a data file, and that only valid Avro payloads are typed.
func FuzzConvert(f *testing.F) {
	registry := newTable(f)
	for _, c := range typeCases {
		id := registry.register(c.format, c.text)
		f.Add(uint8(id-1), registry.encode(id, c.value)[5:])
	}
	f.Fuzz(func(t *testing.T, which uint8, payload []byte) {
		tb, s := newTable(t), registry.schemas[int(which)%len(typeCases)]
		tb.schemas = []schema.Schema{s}
		row := tb.add(schema.Frame(1, payload))
		tb.verify()
		if s.Type() == schema.Avro && !strings.HasPrefix(row, "error: ") {
			tb.must(s.Validate(payload))
		}
	})
}

func BenchmarkConvert(b *testing.B) {
	value := `{"id":123456789,"note":"` + strings.Repeat("x", 150) + `","price":12.5,"tags":["new","gift"],"to":{"city":"Oslo","zip":150}}`
	for _, c := range []struct {
		format schema.Type
		text   string
	}{
		{schema.Avro, record("R", `id "long"`, `note ["null","string"]`, `price "double"`, `tags {"type":"array","items":"string"}`,
			"to "+record("A", `city "string"`, `zip "int"`))},
		{schema.Protobuf, message("message A {string city=1; int32 zip=2;} int64 id=1; string note=2; double price=3; repeated string tags=4; A to=5;")},
		{schema.JSON, object(`"id":{"type":"integer"},"note":{"type":"string"},"price":{"type":"number"},"tags":{"items":{"type":"string"}},"to":` +
			object(`"city":{"type":"string"},"zip":{"type":"integer"}`))},
	} {
		b.Run(string(c.format), func(b *testing.B) {
			tb := newTable(b)
			r := tabledata.Record{Value: tb.encode(tb.register(c.format, c.text), value)}
			tb.add(r.Value)
			converter := tb.converter(false)
			b.SetBytes(int64(len(r.Value)))
			b.ReportAllocs()
			for b.Loop() {
				if row, err := converter.Convert(r); err != nil || !row[len(row)-1].Valid {
					b.Fatalf("got %v and %v, want a typed row", row, err)
				}
			}
		})
		b.Run(string(c.format)+" to a file", func(b *testing.B) {
			tb := newTable(b)
			id := tb.register(c.format, c.text)
			records := make([]tabledata.Record, 20_000)
			for i := range records {
				varied := strings.NewReplacer("123456789", fmt.Sprint(i*7919), "Oslo", fmt.Sprint("City ", i*i%300), "xxxxxxxxx\"", fmt.Sprint(i*i, "\""))
				records[i] = tabledata.Record{Offset: int64(i), Timestamp: int64(i / 7), Value: tb.encode(id, varied.Replace(value))}
			}
			tb.add(records[0].Value)
			converter := tb.converter(false)
			b.ReportAllocs()
			for b.Loop() {
				w, err := parquetfile.Files{}.NewWriter(tb.layout.Schema)
				tb.must(err)
				for _, r := range records {
					row, err := converter.Convert(r)
					tb.must(err)
					tb.must(w.Write(row))
				}
				file, _, err := w.Finish()
				tb.must(err)
				b.ReportMetric(float64(len(file)), "file-bytes")
			}
		})
	}
}
