package schemacmd_test

import (
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"testing"

	"github.com/bufbuild/protocompile"
	"github.com/twmb/avro"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"
	"pgregory.net/rapid"

	"millrace/internal/server/web/webtest"
)

// TestValuesSurviveEveryPath writes a random value of a random schema through each interface, and reads it through
// each. The libraries that judge the bytes share no code with Millrace's encoders and decoders.
func TestValuesSurviveEveryPath(t *testing.T) {
	sh := start(t, webtest.Options{})
	k, cases := sh.Admin(), 0
	rapid.Check(t, func(t *rapid.T) {
		root := drawRecord(t, "R", 3)
		f := rapid.SampledFrom(valueFormats).Draw(t, "format")
		text, topic := f.schema(root), fmt.Sprint("t", cases)
		encoded, _ := json.Marshal(root.drawValue(t))
		value := string(encoded)
		cases++
		t.Logf("schema %s\nvalue %s", text, value)

		sh.Topic(topic, 1, "confluent.value.schema.validation", "true", "millrace.value.schema.check", "full")
		var registered struct{ ID int }
		printed := sh.run(text, "schema register "+topic+"-value - --json --type "+f.name, 0)
		if err := json.Unmarshal([]byte(printed), &registered); err != nil {
			t.Fatal(err)
		}
		sh.run(value, "produce "+topic+" --schema=latest", 0)
		k.Do("POST", "/t/"+topic+"?schema=latest", value).Want(200)
		k.Do("POST", "/t/"+topic, fmt.Sprintf(`{"schema":%d,"value":%s}`, registered.ID, value),
			"Content-Type", "application/x-ndjson").Want(200, `"offset":2`)
		k.Do("POST", "/topics/"+topic, fmt.Sprintf(`{"value_schema_id":%d,"records":[{"value":%s}]}`, registered.ID, value),
			"Content-Type", "application/vnd.kafka."+f.mediaType+".v2+json").Want(200, `"offset":3`)
		k.Do("POST", sh.recordsPath(topic), `{"value":{"data":`+value+`}}`).Want(200, `"offset":4`)

		const whole = " --from-beginning --until-end "
		var stored []string
		for line := range strings.Lines(sh.run("", "consume "+topic+whole+"--format hex", 0)) {
			stored = append(stored, strings.TrimSpace(line))
		}
		if len(stored) != 5 || strings.Count(strings.Join(stored, " "), stored[0]) != 5 {
			t.Fatalf("got the records %q, want the same bytes five times", stored)
		}
		var frame []byte
		if _, err := fmt.Sscanf(stored[0], "%x", &frame); err != nil {
			t.Fatal(err)
		}
		judge := f.judge(t, root, text)
		want := judge.fromJSON(value)
		if got := judge.fromPayload(frame[5:]); !reflect.DeepEqual(got, want) {
			t.Fatalf("the library decodes %v, want %v", got, want)
		}
		for path, shown := range map[string]string{
			"--decode": firstLine(sh.run("", "consume "+topic+whole+"--decode", 0)),
			"--json":   member(t, sh.run("", "consume "+topic+whole+"--json", 0), "valueDecoded"),
			"/t":       member(t, k.Get("/t/"+topic).Want(200).Body, "value"),
		} {
			if got := judge.fromJSON(shown); !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: got %s, which is %v, want %v", path, shown, got, want)
			}
		}
	})
}

func firstLine(text string) string {
	line, _, _ := strings.Cut(text, "\n")
	return line
}

func member(t *rapid.T, lines, name string) string {
	var members map[string]json.RawMessage
	if err := json.Unmarshal([]byte(firstLine(lines)), &members); err != nil {
		t.Fatalf("%s: %v", lines, err)
	}
	return string(members[name])
}

// judge converts JSON and payloads to values that are deeply equal if they mean the same.
type judge struct {
	fromJSON    func(string) any
	fromPayload func([]byte) any
}

type valueFormat struct {
	name, mediaType string
	schema          func(*valueType) string
	judge           func(t *rapid.T, root *valueType, text string) judge
}

var valueFormats = []valueFormat{
	{"AVRO", "avro", (*valueType).avro, judgeAvro},
	{"JSON", "jsonschema", (*valueType).jsonSchema, judgeJSON},
	{"PROTOBUF", "protobuf", func(v *valueType) string { return `syntax = "proto3"; ` + v.message() }, judgeProtobuf},
}

func judgeJSON(t *rapid.T, root *valueType, _ string) judge {
	fromJSON := func(text string) any {
		var v any
		d := json.NewDecoder(strings.NewReader(text))
		d.UseNumber()
		if err := d.Decode(&v); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		return root.exact(v)
	}
	return judge{fromJSON, func(payload []byte) any { return fromJSON(string(payload)) }}
}

func judgeAvro(t *rapid.T, root *valueType, text string) judge {
	schema, err := avro.Parse(text)
	if err != nil {
		t.Fatal(err)
	}
	return judge{judgeJSON(t, root, text).fromJSON, func(payload []byte) any {
		var v any
		if rest, err := schema.Decode(payload, &v); err != nil || len(rest) > 0 {
			t.Fatalf("got %v and %d bytes more, want the payload %x to decode completely", err, len(rest), payload)
		}
		return root.exact(v)
	}}
}

func judgeProtobuf(t *rapid.T, _ *valueType, text string) judge {
	sources := protocompile.SourceAccessorFromMap(map[string]string{"r.proto": text})
	compiler := protocompile.Compiler{Resolver: &protocompile.SourceResolver{Accessor: sources}}
	files, err := compiler.Compile(t.Context(), "r.proto")
	if err != nil {
		t.Fatal(err)
	}
	read := func(data []byte, unmarshal func([]byte, proto.Message) error) any {
		m := dynamicpb.NewMessage(files[0].Messages().Get(0))
		if err := unmarshal(data, m); err != nil {
			t.Fatalf("%q: %v", data, err)
		}
		canonical, _ := protojson.Marshal(m)
		return string(canonical)
	}
	return judge{
		func(text string) any { return read([]byte(text), protojson.Unmarshal) },
		func(payload []byte) any { return read(payload[1:], proto.Unmarshal) }, // after the index of the first message
	}
}

// valueType is a type that all three formats can express.
type valueType struct {
	// kind is a key of scalars, or record, array, map or optional.
	kind, name string
	children   []*valueType
}

// scalars has the names in Avro, JSON Schema and Protobuf, and the values.
var scalars = map[string]struct {
	avro, json, protobuf string
	values               *rapid.Generator[any]
}{
	"boolean": {`"boolean"`, "boolean", "bool", rapid.Bool().AsAny()},
	"int":     {`"int"`, "integer", "sint32", rapid.Int32().AsAny()},
	"long":    {`"long"`, "integer", "int64", rapid.Int64().AsAny()},
	"double":  {`"double"`, "number", "double", rapid.Float64Range(-1e300, 1e300).AsAny()},
	"string":  {`"string"`, "string", "string", rapid.StringN(0, 20, -1).AsAny()},
	"decimal": {`{"type":"bytes","logicalType":"decimal","precision":30,"scale":6}`, "number", "double",
		rapid.Map(rapid.StringMatching(`-?[1-9][0-9]{0,23}\.[0-9]{1,6}`), func(s string) any { return json.Number(s) })},
}

func drawRecord(t *rapid.T, name string, depth int) *valueType {
	r := &valueType{kind: "record", name: name}
	for i := range rapid.IntRange(1, 5).Draw(t, "fields") {
		field := &valueType{kind: rapid.SampledFrom([]string{"boolean", "int", "long", "double", "string", "decimal"}).Draw(t, "kind")}
		if depth > 0 && rapid.IntRange(0, 3).Draw(t, "nested") == 0 {
			field = drawRecord(t, fmt.Sprint(name, i), depth-1)
		}
		if kind := rapid.SampledFrom([]string{"", "array", "map", "optional"}).Draw(t, "container"); kind != "" {
			field = &valueType{kind: kind, children: []*valueType{field}}
		}
		r.children = append(r.children, field)
	}
	return r
}

func (v *valueType) drawValue(t *rapid.T) any {
	element := rapid.Custom(func(t *rapid.T) any { return v.children[0].drawValue(t) })
	switch v.kind {
	case "record":
		fields := map[string]any{}
		for i, field := range v.children {
			fields[fmt.Sprint("f", i)] = field.drawValue(t)
		}
		return fields
	case "array":
		return append([]any{}, rapid.SliceOfN(element, 0, 3).Draw(t, "items")...)
	case "map":
		return rapid.MapOfN(rapid.StringN(0, 3, -1), element, 0, 3).Draw(t, "entries")
	case "optional":
		return rapid.OneOf(rapid.Just[any](nil), element).Draw(t, "optional")
	}
	return scalars[v.kind].values.Draw(t, v.kind)
}

// exact replaces each number in a decoded value by a fraction, and each double by its nearest float64.
func (v *valueType) exact(decoded any) any {
	switch decoded.(type) {
	case nil, bool, string:
		return decoded
	}
	if v.kind == "optional" {
		return v.children[0].exact(decoded)
	}
	switch decoded := decoded.(type) {
	case []any:
		items := []any{}
		for _, item := range decoded {
			items = append(items, v.children[0].exact(item))
		}
		return items
	case map[string]any:
		members := map[string]any{}
		for name, value := range decoded {
			i := 0
			if v.kind == "record" {
				i = int(name[1] - '0')
			}
			members[name] = v.children[i].exact(value)
		}
		return members
	}
	number, ok := new(big.Rat).SetString(fmt.Sprint(decoded))
	if !ok {
		return decoded
	}
	if v.kind == "double" {
		nearest, _ := number.Float64()
		return nearest
	}
	return json.Number(number.String())
}

// fields formats each field of a record with its number and its type, and joins them.
func (v *valueType) fields(format string, typeOf func(*valueType) string) string {
	var fields []string
	for i, field := range v.children {
		fields = append(fields, fmt.Sprintf(format, i, typeOf(field)))
	}
	return strings.Join(fields, ",")
}

func (v *valueType) avro() string {
	switch v.kind {
	case "record":
		fields := v.fields(`{"name":"f%d","type":%s}`, (*valueType).avro)
		return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, v.name, fields)
	case "array":
		return `{"type":"array","items":` + v.children[0].avro() + "}"
	case "map":
		return `{"type":"map","values":` + v.children[0].avro() + "}"
	case "optional":
		return `["null",` + v.children[0].avro() + "]"
	}
	return scalars[v.kind].avro
}

func (v *valueType) jsonSchema() string {
	switch v.kind {
	case "record":
		properties := v.fields(`"f%d":%s`, (*valueType).jsonSchema)
		return `{"type":"object","additionalProperties":false,"properties":{` + properties + "}}"
	case "array":
		return `{"type":"array","items":` + v.children[0].jsonSchema() + "}"
	case "map":
		return `{"type":"object","additionalProperties":` + v.children[0].jsonSchema() + "}"
	case "optional":
		return `{"oneOf":[{"type":"null"},` + v.children[0].jsonSchema() + "]}"
	}
	return fmt.Sprintf(`{"type":%q}`, scalars[v.kind].json)
}

// message returns the Protobuf message of a record, followed by those of its fields.
func (v *valueType) message() string {
	fields, nested := "", ""
	for i, field := range v.children {
		form, contained := map[string]string{"array": "repeated %s", "map": "map<string,%s>", "optional": "optional %s"}[field.kind]
		if contained {
			field = field.children[0]
		} else {
			form = "%s"
		}
		name := scalars[field.kind].protobuf
		if field.kind == "record" {
			name, nested = field.name, nested+field.message()
		}
		fields += fmt.Sprintf(form+" f%d = %d; ", name, i, i+1)
	}
	return fmt.Sprintf("message %s { %s} %s", v.name, fields, nested)
}
