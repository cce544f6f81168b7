package formats

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"
	"time"

	"millrace/internal/format/schema"
)

func parseText(t *testing.T, format schema.Type, text string) schema.Schema {
	t.Helper()
	s, err := Parse(format, schema.Source{Text: text})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestInputAsPeopleSaveIt(t *testing.T) {
	for _, c := range []struct {
		format         schema.Type
		text, in, want string
	}{
		{schema.Avro, `["null","long"]`, "9007199254740993.0", "9007199254740993"},
		{schema.Avro, `"int"`, "1.2e1", "12"},
		{schema.Avro, `"int"`, "1.5", ""},
		{schema.Avro, `"long"`, "1e999999999", ""},
		{schema.Avro, `["long","double"]`, "1.0", "1.0"},
		{schema.Avro, `["float","double"]`, "1234567.891", "1234567.891"},
		{schema.Avro, `["double","long"]`, "9007199254740993", "9007199254740993"},
		{schema.JSON, `{"type":"integer"}`, "1.0", "1.0"},
		{schema.Protobuf, "syntax = 'proto3';\r// An order\rmessage M { int32 n = 1; }\r", `{"n":1.0}`, `{"n":1}`},
	} {
		s := parseText(t, c.format, c.text)
		payload, err := s.Encode([]byte(c.in), schema.Options{})
		if got, _ := s.Decode(payload, schema.Options{}); string(got) != c.want {
			t.Errorf("%s as %q: got %s, %v, want %q", c.in, c.text, got, err, c.want)
		}
	}
}

func TestLargeConversionsWaitForMemory(t *testing.T) {
	text := []byte(`{"n":[` + strings.Repeat("1,", 150_000) + "1]}")
	for format, source := range map[schema.Type]string{
		schema.Avro: `{"type":"map","values":{"type":"array","items":"int"}}`, schema.JSON: "{}",
		schema.Protobuf: "message M { repeated int32 n = 1; }",
	} {
		s := parseText(t, format, source)
		payload, err := s.Encode(text, schema.Options{})
		if err != nil {
			t.Fatal(err)
		}
		release, done := schema.Reserve(math.MaxInt32), make(chan error, 2)
		run := func(convert func([]byte, schema.Options) ([]byte, error), input []byte) {
			_, err := convert(input, schema.Options{})
			done <- err
		}
		go run(s.Encode, text)
		go run(s.Decode, payload)
		time.Sleep(100 * time.Millisecond)
		early := len(done)
		release()
		if err := errors.Join(<-done, <-done); early > 0 || err != nil {
			t.Errorf("%s: got %d conversions without memory, and %v; want both to wait and succeed", format, early, err)
		}
	}
}

func TestIndexesOfMessagesAfterAMap(t *testing.T) {
	const form = "syntax = 'proto3'; message E { %s message A { int32 a = 1; string s = 2; } message B { int32 b = 1; } }"
	const entry = "repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; string value = 2; }"
	for declaration, want := range map[string]string{"map<string, string> m = 1;": "E.B", entry: "E.A"} {
		s := parseText(t, schema.Protobuf, fmt.Sprintf(form, declaration))
		descriptor, _ := s.Format("serialized")
		for _, text := range []string{s.Canonical(), parseText(t, schema.Protobuf, descriptor).Canonical()} {
			again := parseText(t, schema.Protobuf, text)
			if got := again.RecordName([]byte{4, 0, 2, 8, 7}); got != want {
				t.Errorf("index [0 1] in %s: got %s, want %s", text, got, want)
			}
		}
		if got := s.RecordName([]byte{4, 0, 2, 18, 0}); got != "E.A" {
			t.Errorf("%s: a field that only E.A has: got %s", declaration, got)
		}
	}
}

func TestJSONRecordThatExpandsTooFarIsRefused(t *testing.T) {
	payload := "[" + strings.Repeat(`{"":{"":1}},`, 300_000) + "1]"
	err := parseText(t, schema.JSON, "{}").Validate([]byte(payload))
	if err == nil || !strings.Contains(err.Error(), "128 MiB") {
		t.Errorf("got %v, want a refusal that names the limit", err)
	}
}
