package schemacmd_test

import (
	"encoding/binary"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"pgregory.net/rapid"

	"millrace/cmd/millrace/internal/cli"
	"millrace/cmd/millrace/internal/registryclient"
	"millrace/internal/format/schema"
	"millrace/internal/server/web/webtest"
	"millrace/node/schemas"
)

// sample is a schema and a value that was encoded without the code under test. Only its right reading has the text shown.
type sample struct {
	format, restFormat, text, shown string
	indexes, data                   []byte
}

func drawSample(t *rapid.T) sample {
	count := rapid.IntRange(1, 3).Draw(t, "types")
	chosen, n := rapid.IntRange(0, count-1).Draw(t, "chosen"), rapid.Int64Range(1, 1e9).Draw(t, "n")
	s := sample{format: rapid.SampledFrom([]string{"AVRO", "PROTOBUF", "JSON"}).Draw(t, "format"), shown: fmt.Sprintf(`"inN%d":%d`, chosen, n)}
	var types []string
	switch s.format {
	case "AVRO": // branches that JSON cannot tell apart
		for i := range count {
			types = append(types, fmt.Sprintf(`{"type":"record","name":"R%d","fields":[{"name":"inN%d","type":"int"},
				{"name":"x","type":["float","double"]}]}`, i, chosen))
		}
		s.restFormat, s.text = "avro", "["+strings.Join(types, ",")+"]"
		s.data = append(binary.AppendVarint([]byte{byte(2 * chosen)}, n), 2)
		s.data = binary.LittleEndian.AppendUint64(s.data, math.Float64bits(rapid.Float64().Draw(t, "x")))
	case "PROTOBUF":
		for i := range count {
			types = append(types, fmt.Sprintf("message M%d { int32 in_n%[1]d = 1; }", i))
		}
		at, index, field := rapid.IntRange(0, count).Draw(t, "map"), chosen, "map<string, string> m = 1;"
		if rapid.Bool().Draw(t, "declared entry") {
			field = "repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; string value = 2; }"
			if at <= chosen {
				index++
			}
		}
		s.restFormat, s.text = "protobuf", "syntax = 'proto3'; message E {"+strings.Join(slices.Insert(types, at, field), " ")+"}"
		s.shown, s.indexes = strings.Replace(s.shown, "N", "_n", 1), []byte{4, 0, byte(2 * index)}
		s.data = append(binary.AppendUvarint([]byte{8}, uint64(n)), rapid.SampledFrom([]string{"", "\x78\x01"}).Draw(t, "unknown field")...)
	default:
		s.restFormat, s.text = "jsonschema", fmt.Sprintf(`{"required":["inN%d"],"maxProperties":%d}`, chosen, count)
		s.data = []byte("{" + rapid.SampledFrom([]string{"", " ", "\n"}).Draw(t, "space") + s.shown + "}")
	}
	return s
}

// framed registers a sample for a topic and for its copy, and returns its record.
func (sh shell) framed(s sample, scope, topic string, inHeader bool) *kgo.Record {
	var v registryclient.Schema
	for _, name := range []string{topic, topic + "-copy"} {
		sh.Topic(name, 1, "millrace.value.schema.check", "full")
		sh.Admin().Do("POST", "/subjects/"+scope+name+"-value/versions", fmt.Sprintf(`{"schemaType":%q,"schema":%q}`, s.format, s.text),
			"Content-Type", "application/json", "Confluent-Accept-Unknown-Properties", "true").Want(200).JSON(&v)
	}
	if !inHeader {
		return &kgo.Record{Topic: topic, Value: schema.Frame(v.ID, slices.Concat(s.indexes, s.data))}
	}
	guid, _ := schemas.ParseGUID(v.GUID)
	header := kgo.RecordHeader{Key: schemas.ValueHeader, Value: slices.Concat([]byte{1}, guid[:], s.indexes)}
	return &kgo.Record{Topic: topic, Value: s.data, Headers: []kgo.RecordHeader{header}}
}

func TestEveryPathDecodesAndCopiesGeneratedRecords(t *testing.T) {
	sh := start(t, webtest.Options{})
	k, cases := sh.Admin(), 0
	rapid.Check(t, func(t *rapid.T) {
		cases++
		s, topic := drawSample(t), fmt.Sprint("t", cases)
		scope := rapid.SampledFrom([]string{"", ":.a:", ":.b:"}).Draw(t, "context")
		record := sh.framed(s, scope, topic, rapid.Bool().Draw(t, "GUID header"))
		producer := sh.Kafka(kgo.ProducerLinger(0))
		defer producer.Close()
		if err := producer.ProduceSync(t.Context(), record).FirstErr(); err != nil {
			t.Fatalf("validation: got %v, want the record accepted", err)
		}
		page := k.Get("/t/"+topic).Want(200, s.shown).Body
		k.Get("/ui/topics/"+topic+"/records/0/0?json").Want(200, strings.ReplaceAll(s.shown, `"`, `\"`))
		line := sh.run("", "consume --from-beginning -n 1 --format json "+topic, 0, s.shown)

		instance := "/consumers/" + topic + "/instances/one"
		k.Do("POST", "/consumers/"+topic, `{"name":"one","auto.offset.reset":"earliest","auto.commit.enable":"false","format":"`+s.restFormat+`"}`,
			"Content-Type", "application/json").Want(200)
		k.Do("POST", instance+"/assignments", `{"partitions":[{"topic":"`+topic+`","partition":0}]}`, "Content-Type", "application/json").Want(204)
		k.Get(instance+"/records?timeout=40000").Want(200, strings.Replace(s.shown, "_n", "N", 1))
		k.Do("DELETE", instance, "").Want(204)

		copied := "/t/" + topic + "-copy"
		k.Do("POST", copied, page, "Content-Type", "application/x-ndjson").Want(200)
		if got, want := k.Get(copied+"?raw").Body, k.Get("/t/"+topic+"?raw").Body; got != want {
			t.Fatalf("the page %s was copied as %s, want %s", page, got, want)
		}
		sh.run(line, "produce "+topic+"-copy --format json --schema="+scope+topic+"-value", 0)
		k.Get(copied+"/0/1").Want(200, s.shown)
		if got, want := k.Get(copied+"/0/1", "Accept", "application/octet-stream").Body[5:], slices.Concat(s.indexes, s.data); got != string(want) {
			t.Fatalf("the line %s was copied as %x, want %x", line, got, want)
		}
	})
}

func TestACopyThatWouldChangeARecordIsRefused(t *testing.T) {
	sh := start(t, webtest.Options{})
	union := sample{format: "AVRO", text: "[" + order + "," + strings.Replace(order, "Order", "Refund", 1) + "]", data: []byte{2, 14}}
	sh.framed(sample{format: "AVRO", text: order}, "", "other", false)
	if err := sh.Kafka().ProduceSync(t.Context(), sh.framed(union, ":.a:", "t", false)).FirstErr(); err != nil {
		t.Fatal(err)
	}
	page := sh.Admin().Get("/t/t").Body
	sh.Admin().Do("POST", "/t/other", page, "Content-Type", "application/x-ndjson").Want(422, "context")
	edited := strings.Replace(page, `{"Refund":{"id":7}}`, `{"id":8}`, 1)
	sh.Admin().Do("POST", "/t/t-copy", edited, "Content-Type", "application/x-ndjson").Want(422, "fits both")
}

func TestAMessageThatSerializersIndexDifferentlyIsNotGuessed(t *testing.T) {
	const form = "syntax = 'proto3'; message E { %s message A { int32 a = 1; int32 a2 = 2; } message B { int32 b = 1; int32 b3 = 3; } }"
	const entry = "repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; string value = 2; }"
	sh := start(t, webtest.Options{})
	for client, field := range map[string]string{"go": "map<string, string> m = 1;", "javascript": entry} {
		s := sample{format: "PROTOBUF", text: fmt.Sprintf(form, field), indexes: []byte{4, 0, 2}, data: []byte{8, 7}}
		value := string(sh.framed(s, "", client, false).Value)
		sh.Admin().Do("POST", "/subjects/"+client+"-value/versions", fmt.Sprintf(`{"schemaType":"PROTOBUF","schema":%q}`, s.text),
			"Content-Type", "application/json", "Confluent-Client-Version", client+"/1.0").Want(200)
		for offset, c := range []struct{ more, want string }{{"", `"value":{"base64"`}, {"\x10\x01", `"a":7`}, {"\x18\x01", `"b":7`}} {
			sh.Admin().Do("POST", "/t/"+client, value+c.more).Want(200)
			sh.Admin().Get(fmt.Sprintf("/t/%s/0/%d", client, offset)).Want(200, c.want)
		}
		for _, flag := range []string{"--decode", "--registry " + sh.URL(0)} {
			sh.run("", "consume --from-beginning -n 1 "+client+" "+flag, cli.ExitFailed, "E.A", "E.B")
		}
	}
	moved := start(t, webtest.Options{})
	moved.run("", "schema import "+sh.URL(0), 0, "verified")
	moved.Admin().Get("/schemas/ids/1", "Confluent-Accept-Unknown-Properties", "true").Want(200, `"mixedIndexes":true`)
}
