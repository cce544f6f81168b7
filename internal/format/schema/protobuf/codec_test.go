package protobuf

import (
	"bytes"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"millrace/internal/format/schema"
)

const eventSchema = proto3 + `package p; import "google/protobuf/any.proto"; import "google/protobuf/timestamp.proto";
	message Event {
		string user_name = 1; repeated int32 counts = 2; Level level = 3; Event cause = 4; google.protobuf.Any detail = 5;
		message Before { int64 n = 1; }
		map<string, bool> flags = 6;
		message After { google.protobuf.Timestamp at = 1; }
	}
	message Second { bytes b = 1; }
	enum Level { LOW = 0; HIGH = 1; }`

func field(number protowire.Number, content []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), content)
}

func ofFirstMessage(data []byte) []byte { return append([]byte{0}, data...) }

func TestEncodeAndDecode(t *testing.T) {
	original := mustParse(t, eventSchema)
	for _, c := range []struct{ message, in, payload, name, out string }{
		{"", `{"userName":"a","counts":[1,2]}`, "\x00\x0a\x01a\x12\x02\x01\x02", "p.Event", `{"user_name":"a","counts":[1,2],"level":"LOW","flags":{}}`},
		{"Second", `{"b":"AQ=="}`, "\x02\x02\x0a\x01\x01", "p.Second", `{"b":"AQ=="}`},
		{"p.Event.Before", `{"n":7}`, "\x04\x00\x00\x08\x07", "p.Event.Before", `{"n":"7"}`},
		{".p.Event.After", `{"at":"1970-01-01T00:00:01Z"}`, "\x04\x00\x02\x0a\x02\x08\x01", "p.Event.After", `{"at":"1970-01-01T00:00:01Z"}`},
		{"", `{"detail":{"@type":"t/p.Second"}}`, "\x00\x2a\x0c\x0a\x0at/p.Second", "p.Event",
			`{"user_name":"","counts":[],"level":"LOW","detail":{"@type":"t/p.Second","b":""},"flags":{}}`},
	} {
		// The indexes must not depend on which text of the schema a broker has.
		for _, s := range []schema.Schema{original, mustParse(t, original.Canonical()), mustParse(t, original.Normalized())} {
			payload, err := s.Encode([]byte(c.in), schema.Options{Message: c.message})
			if err != nil || string(payload) != c.payload {
				t.Fatalf("%s: got the payload %q, %v, want %q", c.in, payload, err, c.payload)
			}
			if got, err := s.Decode(payload, schema.Options{}); err != nil || string(got) != c.out {
				t.Errorf("%s: got %s, %v, want %s", c.in, got, err, c.out)
			}
			if got := s.RecordName(payload); got != c.name {
				t.Errorf("%s: got the record name %q, want %q", c.in, got, c.name)
			}
		}
	}
}

func TestRecordName(t *testing.T) {
	s := mustParse(t, eventSchema)
	for _, c := range []struct {
		payload []byte
		want    string
	}{
		{nil, "p.Event"},
		{[]byte{2, 0}, "p.Event"},
		{[]byte{4, 0, 2}, "p.Event.After"}, // counted without the map entry
		{[]byte{2, 4}, ""},
		{[]byte{}, ""},
	} {
		if got := s.RecordName(c.payload); got != c.want {
			t.Errorf("%v: got %q, want %q", c.payload, got, c.want)
		}
	}
}

func TestUnknownFieldsAndUnpackedListsAreValid(t *testing.T) {
	if err := mustParse(t, eventSchema).Validate([]byte("\x00\x10\x01\x10\x02\x78\x01")); err != nil {
		t.Errorf("got %v, want no error", err)
	}
}

func TestInvalidPayloads(t *testing.T) {
	var deep []byte
	for range schema.MaxNesting {
		deep = field(4, deep)
	}
	s := mustParse(t, eventSchema)
	for payload, want := range map[string]string{
		"":                           "does not begin with Protobuf message indexes",
		"\xfe\xff\xff\xff\x0f":       "does not begin with Protobuf message indexes",
		"\x04\x00":                   "ends within its message indexes",
		"\x02\x01":                   "no message with index -1",
		"\x04\x02\x00":               "p.Second has no nested message with index 0",
		"\x00\x00":                   "p.Event: a field's tag is malformed",
		"\x00\x0a\xff\xff\xff\x7f":   "p.Event.user_name: the value is truncated",
		"\x00\x22\x03\x0a\x01\xff":   "p.Event.cause.user_name: the string is not valid UTF-8",
		"\x00\x08\x01":               "p.Event.user_name: the value has wire type 0",
		"\x00\x12\x01\x80":           "p.Event.counts: a packed value is truncated",
		string(ofFirstMessage(deep)): "nested more than 100 deep",
	} {
		wantError(t, s.Validate([]byte(payload)), want)
		_, err := s.Decode([]byte(payload), schema.Options{})
		wantError(t, err, want)
	}
}

func TestProto2Payloads(t *testing.T) {
	s := mustParse(t, samples(t)["proto2.proto"])
	const want = `{"query":"q","Result":[{"url":"u"}],"[Search.page]":2}`
	payload, err := s.Encode([]byte(want), schema.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if got, err := s.Decode(payload, schema.Options{}); err != nil || string(got) != want {
		t.Errorf("got %s, %v, want %s", got, err, want)
	}
	wantError(t, s.Validate([]byte("\x00\x0a\x00\x33\x34")), "Search.result.url: the required field is missing")
	_, err = s.Encode([]byte(`{}`), schema.Options{})
	wantError(t, err, "Search.query: the required field is missing")
}

func TestDecodingIsBounded(t *testing.T) {
	// Two bytes of payload stand for a message whose JSON has 90 KB of field names.
	wide := mustParse(t, proto3+"message W { repeated W w = 101; "+repeat(100, "int32 "+strings.Repeat("f", 900)+"# = #;")+"}")
	_, err := wide.Decode(ofFirstMessage(bytes.Repeat(field(101, nil), 2000)), schema.Options{})
	wantError(t, err, "would take more than 128 MiB")

	// The type and the value of each Any are in different occurrences of the field.
	var nested []byte
	for range maxAnyNesting + 1 {
		nested = append(field(5, field(2, nested)), field(5, field(1, []byte("t/p.Event")))...)
	}
	_, err = mustParse(t, eventSchema).Decode(ofFirstMessage(nested), schema.Options{})
	wantError(t, err, "google.protobuf.Any is nested more than 8 deep")
}

func TestAnImitationOfAWellKnownTypeGivesAnError(t *testing.T) {
	s := mustParse(t, proto3+`package google.protobuf; message Timestamp { string seconds = 1; }`)
	_, err := s.Decode([]byte{0}, schema.Options{})
	wantError(t, err, "cannot process this schema")
}

func TestInvalidJSON(t *testing.T) {
	s := mustParse(t, eventSchema)
	for text, want := range map[string]string{
		`{"counts":["x"]}`:   "counts",
		`{"level":"MIDDLE"}`: "level",
		`{"nope":1}`:         `unknown field "nope"`,
		`{"counts":`:         "invalid JSON",
		strings.Repeat(`{"cause":`, 200) + "{}" + strings.Repeat("}", 200): "nested more than 100",
		"[" + strings.Repeat("0,", maxJSONValues) + "0]":                   "values",
	} {
		_, err := s.Encode([]byte(text), schema.Options{})
		wantError(t, err, want)
	}
	_, err := s.Encode([]byte(`{}`), schema.Options{Message: "google.protobuf.Any"})
	wantError(t, err, `no message "google.protobuf.Any"; its first message is p.Event`)
}
