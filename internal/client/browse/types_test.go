package browse

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/schema"
)

func TestEqualityFindsTheRecordOrWarns(t *testing.T) {
	var registry testRegistry
	r := &kgo.Record{
		Key: registry.add(schema.Avro, `"bytes"`)(`"\u00ffa"`),
		Value: registry.add(schema.Protobuf, `syntax = "proto3"; import "google/protobuf/timestamp.proto";
			message M { enum S { NEW = 0; PAID = 5; } S status = 1; google.protobuf.Timestamp at = 2; bytes trace = 3; }`,
		)(`{"status":"PAID","at":"2026-01-31T10:00:00Z","trace":"YWJj"}`),
	}
	for text, want := range map[string]string{
		`value.status == 5 && value.status in [0, 5] && value.status > 0`: "found",
		`value.status == "PAID" && type(value.status) == string`:          "found",
		`value.trace == b"abc" && value.trace == "YWJj"`:                  "found",
		`key == b"\xffa" && key == "ÿa"`:                                  "found",
		`value.status == 0 || value.trace == b"YWJj"`:                     "",
		`value.at != 1769853600000`:                                       "'!=' cannot be applied to (google.protobuf.Timestamp, int)",
		`value.at == "2026-01-31"`:                                        "only the beginning of a time",
		`value.trace in [1]`:                                              "'in' cannot be applied to (string, int)",
		`value.other == 1`:                                                "a field of the filter is missing or null in 1 record: no such key: other",
	} {
		q := filtered(text)
		found, tally := registry.search(q, r)
		got := strings.Repeat("found", len(found)) + tally.Warning(&q, int64(len(found)))
		if !strings.Contains(got, want) || (want == "" && got != "") {
			t.Errorf("%s: got %q, want %q", text, got, want)
		}
	}
}

func TestBranchesOfUnionsCanBeSearched(t *testing.T) {
	var registry testRegistry
	const event = `{"type":"record","name":"shop.%s","fields":[{"name":"id","type":"string"}]}`
	events := "[" + fmt.Sprintf(event, "Created") + "," + fmt.Sprintf(event, "Cancelled") + "]"
	key := registry.add(schema.Avro, events)
	value := registry.add(schema.Avro, `{"type":"record","name":"R","fields":[{"name":"event","type":`+events+`},
		{"name":"n","type":{"type":"array","items":["null","int","long"]}},
		{"name":"tags","type":["null",{"type":"map","values":"string"}]}]}`)
	records := []*kgo.Record{
		{Key: key(`{"Created":{"id":"A"}}`), Value: value(`{"event":{"Created":{"id":"A"}},"n":[5],"tags":{"a":"b"}}`)},
		{Key: key(`{"Cancelled":{"id":"A"}}`), Value: value(`{"event":{"Cancelled":{"id":"A"}},"n":[{"long":5}]}`), Offset: 1},
	}
	phrase := func(text string) Query { return Query{Phrase: must(ParsePhrase(text))} }
	for i, c := range []struct {
		query           Query
		plain, avroJSON []int
	}{
		{filtered(`value.event.id == "A" && value.n[0] == 5 && key.id == "A"`), []int{0, 1}, []int{0, 1}},
		{filtered(`has(value.event.Cancelled) && has(key.Cancelled)`), []int{1}, []int{1}},
		{filtered(`value.event["shop.Created"].id == "A"`), []int{0}, []int{0}},
		{filtered(`"shop.Cancelled" in value.event`), []int{1}, []int{1}},
		{filtered(`value.n[0].long == 5 && value.n.exists(n, "long" in n)`), []int{1}, []int{1}},
		{filtered(`has(value.tags.map)`), nil, []int{0}},
		{filtered(`valueText.contains("int")`), nil, []int{0}},
		{phrase("cancelled"), []int{1}, []int{1}},
		{phrase(`{"int": 5}`), nil, []int{0}},
		{Query{Key: []byte(`{"id":"A"}`)}, []int{0, 1}, []int{0, 1}},
		{Query{Key: []byte(`{"shop.Cancelled":{"id":"A"}}`)}, []int{1}, []int{1}},
	} {
		for avroJSON, want := range map[bool][]int{false: c.plain, true: c.avroJSON} {
			var found []int
			p := registry.printer(c.query, &found)
			p.AvroJSON = avroJSON
			must(p.Print(context.Background(), records))
			if !slices.Equal(found, want) || p.Unjudged > 0 {
				t.Errorf("case %d, Avro's JSON %v: got %v and %+v, want %v", i, avroJSON, found, p.Tally, want)
			}
		}
	}
}
