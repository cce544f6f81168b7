package protobuf

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"millrace/internal/format/schema"
)

const allKinds = proto3 + `package p;
	import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto"; import "google/protobuf/struct.proto";
	import "google/protobuf/duration.proto"; import "google/protobuf/wrappers.proto";
	import "google/protobuf/empty.proto"; import "google/protobuf/field_mask.proto";
	message M {
		oneof late { string x = 2; M y = 1; }
		int32 i32 = 3; sint32 s32 = 4; uint32 u32 = 5; fixed32 f32 = 6; sfixed32 sf32 = 7;
		int64 i64 = 8; sint64 s64 = 9; uint64 u64 = 10; fixed64 f64 = 11; sfixed64 sf64 = 12;
		float f = 13; double d = 14; bool b = 15; string the_text = 16; bytes data = 17; E e = 18;
		optional int32 o = 19; repeated sint32 list = 20; repeated M more = 21; repeated E es = 22 [packed = false];
		map<string, M> by_name = 23; map<sint64, string> by_number = 24; map<bool, E> by_flag = 25;
		map<fixed32, bytes> by_unsigned = 26;
		google.protobuf.Any any = 27; google.protobuf.Timestamp at = 28; google.protobuf.Struct s = 29;
		google.protobuf.Value v = 30; google.protobuf.Duration took = 31; google.protobuf.Int64Value wrapped = 32;
		google.protobuf.FieldMask mask = 33;
	}
	enum E { ZERO = 0; LOST = -1; }`

// byTheLibrary encodes the first message of a schema with protojson.
func byTheLibrary(s *parsed, text []byte) ([]byte, error) {
	m := dynamicpb.NewMessage(s.file.Messages().Get(0))
	if err := (protojson.UnmarshalOptions{Resolver: s.types}).Unmarshal(text, m); err != nil {
		return nil, err
	}
	return proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte{0}, m)
}

// FuzzEncodeAgreesWithTheLibrary compares the bytes, which decide the partition of a key.
func FuzzEncodeAgreesWithTheLibrary(f *testing.F) {
	values := []string{
		`null`, `true`, `false`, `0`, `-0`, `1`, `-1`, `1.0`, `1.5`, `1e2`, `2147483648`, `-2147483649`,
		`4294967296`, `1e39`,
		`18446744073709551615`, `"-9223372036854775808"`, `"1"`, `" 1"`, `"01"`, `""`, `"NaN"`, `"-Infinity"`, `"LOST"`,
		`"_-8"`, `"AQ=="`, `"é\n"`, `"\ud800"`, `"1.5s"`, `"aB,c.d"`, `"0001-01-01T00:00:00+01:00"`,
		`"1969-12-31T23:59:59.5Z"`, `"2024-02-29T13:45:00.1234567891Z"`, `[]`, `[0,-1]`, `[null]`,
		`[{},{"b":true}]`, `{}`,
		`{"b":null,"a":{"i32":1}}`, `{"2":"","-3":"AQ","0":"x"}`, `{"10":"","9":""}`, `{"true":0,"false":"LOST"}`,
		`{"a":{},"a":{}}`, `{"x":"a","i32":1}`, `{"x":"a","y":{}}`, `{"x":null,"y":{}}`,
		`{"theText":"a","the_text":"b"}`,
		`{"the_text":"` + strings.Repeat("x", 20_000) + `"}`, `{"i32":1,"@type":"t/p.M"}`, `{"@type":"t/p.M"}`,
		`{"@type":"t/google.protobuf.Duration","value":"1s"}`, `{"@type":"t/google.protobuf.Empty"}`,
		`{"@type":"t/p.N"}`,
	}
	s := mustParse(f, allKinds).(*parsed)
	var texts []string
	for fields, i := s.file.Messages().Get(0).Fields(), 0; i < fields.Len(); i++ {
		for _, value := range values {
			texts = append(texts, fmt.Sprintf(`{%q:%s}`, fields.Get(i).JSONName(), value))
		}
	}
	compare := func(t testing.TB, text string) {
		got, err := s.Encode([]byte(text), schema.Options{})
		want, wantErr := byTheLibrary(s, []byte(text))
		// The library also takes some texts that are no JSON, or deeper than a payload may be.
		if wantErr == nil && (!json.Valid([]byte(text)) || s.Validate(want) != nil) {
			return
		}
		if (err == nil) != (wantErr == nil) || !bytes.Equal(got, want) {
			t.Errorf("%.200s: got %.100x, %v; want %.100x, %v", text, got, err, want, wantErr)
		}
	}
	for i, text := range texts {
		compare(f, text)
		if i%20 == 0 {
			f.Add(text)
		}
	}
	f.Fuzz(func(t *testing.T, text string) { compare(t, text) })
}

func TestClosedEnumRefusesUnknownNumbers(t *testing.T) {
	s := mustParse(t, `syntax = "proto2"; message Job { enum State { NEW = 1; }
		required State state = 1; optional State last = 2; repeated State all = 3; }`)
	for text, want := range map[string]string{
		`{"state":7}`:             "Job.state: expected a value of the enum Job.State, got 7",
		`{"state":1,"last":0}`:    "Job.last: ",
		`{"state":1,"all":[1,7]}`: "Job.all.1: ",
	} {
		_, err := s.Encode([]byte(text), schema.Options{})
		wantError(t, err, want)
	}
	wantError(t, s.Validate([]byte("\x00\x08\x07")), "Job.state: 7 is no value of the closed enum")
	if err := s.Validate([]byte("\x00\x08\x01\x10\x07")); err != nil {
		t.Errorf("an unknown number in an optional field: got %v, want none", err)
	}
}

// BenchmarkEncode compares the encoder with the library.
func BenchmarkEncode(b *testing.B) {
	s := mustParse(b, proto3+`message Order { int32 id = 1; string customer = 2; string country = 3; double total = 4;
		bool paid = 5; repeated Item items = 6; } message Item { string sku = 1; int32 quantity = 2; }`).(*parsed)
	order := []byte(`{"id":123456,"customer":"customer-12345","country":"JP","total":123.451,"paid":true,` +
		`"items":[{"sku":"sku-1234","quantity":3},{"sku":"sku-4321","quantity":7}]}`)
	for name, encode := range map[string]func() ([]byte, error){
		"own":     func() ([]byte, error) { return s.Encode(order, schema.Options{}) },
		"library": func() ([]byte, error) { return byTheLibrary(s, order) },
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if _, err := encode(); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
