package formats

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// avroItems returns an array of so many items, each of which is the same bytes.
func avroItems(count int, item ...byte) []byte {
	return append(append(binary.AppendVarint(nil, int64(count)), bytes.Repeat(item, count)...), 0)
}

func TestConversionsFollowTheMemoryLimit(t *testing.T) {
	name, zeros := strings.Repeat("x", 600), make([]byte, 1<<20)
	for title, c := range map[string]struct {
		format  schema.Type
		text    string
		payload []byte
	}{
		"Avro's field names": {schema.Avro, `{"type":"array","items":{"type":"record","name":"F","fields":[{"name":"` +
			name + `","type":"boolean"}]}}`, avroItems(10_000, 0)},
		"Avro's escapes": {schema.Avro, `"bytes"`, append(binary.AppendVarint(nil, 1<<20), zeros...)},
		"Protobuf's field names": {schema.Protobuf, "syntax = 'proto3'; message M { repeated F f = 1; } message F { bool " +
			name + " = 1; }", append([]byte{0}, bytes.Repeat([]byte{10, 0}, 10_000)...)},
		"Protobuf's escapes": {schema.Protobuf, "syntax = 'proto3'; message M { string s = 1; }",
			append(binary.AppendUvarint([]byte{0, 10}, 1<<20), zeros...)},
		"JSON's index": {schema.JSON, "{}", []byte("[" + strings.Repeat("0,", 600_000) + "0]")},
	} {
		s := parseText(t, c.format, c.text)
		if _, err := s.Decode(c.payload, schema.Options{}); err != nil {
			t.Errorf("%s without a limit: got %v, want the JSON", title, err)
		}
		remove := schema.AddBroker(64 << 20)
		_, err := s.Decode(c.payload, schema.Options{Into: &document.Document{Indexed: true}})
		if !strings.Contains(fmt.Sprint(err), "memory limit") {
			t.Errorf("%s under 64 MiB: got %v, want an error that names the memory limit", title, err)
		}
		remove()
	}
}

func TestDefaultsFollowTheMemoryLimit(t *testing.T) {
	s := parseText(t, schema.Avro, `{"type":"array","items":{"type":"record","name":"F","fields":[`+
		`{"name":"s","type":"string","default":"`+strings.Repeat("x", 2000)+`"}]}}`)
	text := []byte("[" + strings.Repeat("{},", 4000) + "{}]")
	if _, err := s.Encode(text, schema.Options{}); err != nil {
		t.Errorf("without a limit: got %v, want the payload", err)
	}
	defer schema.AddBroker(64 << 20)()
	if _, err := s.Encode(text, schema.Options{}); !strings.Contains(fmt.Sprint(err), "memory limit") {
		t.Errorf("under 64 MiB: got %v, want an error that names the memory limit", err)
	}
}

func TestLargeOrdinaryRecordIsConvertedUnderALimit(t *testing.T) {
	defer schema.AddBroker(256 << 20)()
	s := parseText(t, schema.Avro, `{"type":"array","items":{"type":"record","name":"F","fields":[`+
		`{"name":"quantity_in_the_order","type":"int"}]}}`)
	if text, err := s.Decode(avroItems(1<<19, 2), schema.Options{}); err != nil || len(text) < 14<<20 {
		t.Errorf("got %d bytes and %v, want over 14 MiB of JSON", len(text), err)
	}
}

func TestValidationIsChargedAndCanBeInterrupted(t *testing.T) {
	var doubling strings.Builder
	for i := range 14 {
		fmt.Fprintf(&doubling, `"d%d":{"allOf":[{"$ref":"#/definitions/d%d"},{"$ref":"#/definitions/d%[2]d"}]},`, i, i+1)
	}
	groups := slices.Concat([]byte{0, 11, 19}, bytes.Repeat([]byte{24, 1}, 500), []byte{20, 12})
	for title, c := range map[string]struct {
		format      schema.Type
		text        string
		payload     []byte
		steps, work int
	}{
		"subschemas": {schema.JSON, `{"$ref":"#/definitions/d0","definitions":{` + doubling.String() + `"d14":{}}}`,
			[]byte("1"), 1 << 15, 0},
		"a pattern":   {schema.JSON, `{"pattern":"(a*){500}$"}`, []byte(`"` + strings.Repeat("a", 100) + `"`), 0, 50_000},
		"look-around": {schema.JSON, `{"pattern":"(?=a)"}`, []byte(`"a"`), 0, 10_000},
		"empty items": {schema.Avro, `{"type":"array","items":"null"}`, avroItems(8000), 2000, 0},
		"groups": {schema.Protobuf, "syntax = 'proto2'; message M { optional group G = 1 { optional group H = 2 {} } }",
			groups, 3, 3000},
	} {
		s, steps, work := parseText(t, c.format, c.text), 0, 0
		err := s.ValidateWithin(c.payload, func(moreSteps, moreWork int) bool {
			steps, work = steps+moreSteps, work+moreWork
			return true
		})
		if err != nil || steps < c.steps || work < c.work {
			t.Errorf("%s: got %v, %d steps and work %d; want at least %d and %d", title, err, steps, work, c.steps, c.work)
		}
		if err := s.ValidateWithin(c.payload, func(int, int) bool { return false }); !errors.Is(err, schema.ErrInterrupted) {
			t.Errorf("%s without a budget: got %v, want ErrInterrupted", title, err)
		}
	}
}

func TestSmallSchemaDoesNotWaitForLargeOnes(t *testing.T) {
	_, err := guarded(func(schema.Source) (schema.Schema, error) {
		if len(running) != 0 {
			t.Errorf("got %d tokens of small schemas in use, want none", len(running))
		}
		return Parse(schema.Avro, schema.Source{Text: `"int"`})
	}, schema.Source{Imports: []schema.Import{{Text: strings.Repeat(" ", smallSource+1)}}})
	if err != nil {
		t.Errorf("got %v, want the small schema", err)
	}
}
