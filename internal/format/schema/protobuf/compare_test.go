package protobuf

import (
	"strings"
	"testing"

	"millrace/internal/format/schema"
)

func reasons(reader, writer schema.Schema) string {
	var list []string
	for _, r := range reader.CanRead(writer) {
		list = append(list, r.Kind+" "+r.Path)
	}
	return strings.Join(list, ", ")
}

func TestCompatibilityOfAMessage(t *testing.T) {
	for _, c := range []struct{ writer, reader, want string }{
		{`optional int32 a = 1;`, `optional string b = 2;`, ""},
		{`optional int32 a = 1;`, `optional uint64 renamed = 1;`, ""},
		{`optional bool a = 1;`, `optional E a = 1; enum E { X = 0; }`, ""},
		{`optional sint32 a = 1; optional fixed64 b = 2;`, `optional sint64 a = 1; optional sfixed64 b = 2;`, ""},
		{`optional string a = 1; optional M m = 2;`, `repeated bytes a = 1; repeated M m = 2;`, ""},
		{`map<int32, M> a = 1;`, `map<int64, M> renamed = 1;`, ""},
		{`enum E { X = 0; } message A {} message B {}`, `message B {} message A {} message C {}`, ""},
		{`optional int32 a = 1;`, `optional sint32 a = 1;`, "FIELD_SCALAR_KIND_CHANGED #/M/1"},
		{`optional float a = 1;`, `optional double a = 1;`, "FIELD_SCALAR_KIND_CHANGED #/M/1"},
		{`map<string, int32> a = 1;`, `map<string, string> a = 1;`, "FIELD_SCALAR_KIND_CHANGED #/M/1"},
		{`map<string, int32> a = 1;`, `map<int32, int32> a = 1;`, "FIELD_SCALAR_KIND_CHANGED #/M/1"},
		{`optional bytes a = 1;`, `optional M a = 1;`, "FIELD_KIND_CHANGED #/M/1"},
		{`map<string, M> a = 1;`, `repeated M a = 1;`, "FIELD_KIND_CHANGED #/M/1"},
		{`optional group G = 1 {}`, `optional G g = 1; message G {}`, "FIELD_KIND_CHANGED #/M/1"},
		{`optional M a = 1;`, `optional N a = 1; message N {}`, "FIELD_NAMED_TYPE_CHANGED #/M/1"},
		{`repeated int32 a = 1;`, `optional int32 a = 1;`, "FIELD_NUMERIC_LABEL_CHANGED #/M/1"},
		{`message N { message O {} }`, `message N {}`, "MESSAGE_REMOVED #/M/N/O"},
		{``, `required string a = 1;`, "REQUIRED_FIELD_ADDED #/M/1"},
		{`optional string a = 1;`, `required string a = 1;`, "REQUIRED_FIELD_ADDED #/M/1"},
		{`required string a = 1;`, ``, "REQUIRED_FIELD_REMOVED #/M/1"},
		{`optional int32 a = 1;`, `oneof o { int32 a = 1; int32 b = 2; }`, ""},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `oneof renamed { int32 a = 1; int32 b = 2; }`, ""},
		{`oneof o { int32 a = 1; }`, `oneof o { int32 a = 1; int32 b = 2; }`, ""},
		{`oneof o { int32 a = 1; }`, ``, ""},
		{`oneof o { int32 a = 1; int32 b = 2; }`, `oneof o { int32 a = 1; }`, "ONEOF_FIELD_REMOVED #/M/o/2"},
		{`oneof o { int32 a = 1; } optional int32 b = 2;`, `oneof o { int32 a = 1; int32 b = 2; }`, "FIELD_MOVED_TO_EXISTING_ONEOF #/M/o/2"},
		{`optional int32 a = 1; optional int32 b = 2;`, `oneof o { int32 a = 1; int32 b = 2; }`, "MULTIPLE_FIELDS_MOVED_TO_ONEOF #/M/o"},
	} {
		if got := reasons(mustParse(t, "message M {"+c.reader+"}"), mustParse(t, "message M {"+c.writer+"}")); got != c.want {
			t.Errorf("from %s to %s: got %q, want %q", c.writer, c.reader, got, c.want)
		}
	}
}

func TestCompatibilityOfFiles(t *testing.T) {
	for _, c := range []struct{ writer, reader, want string }{
		{`package a; message M { M m = 1; }`, `package b; message M { M m = 1; }`, "PACKAGE_CHANGED #/"},
		{`message M { int32 a = 1; optional int32 b = 2; }`, `message M { optional int32 a = 1; int32 b = 2; }`, ""},
	} {
		if got := reasons(mustParse(t, proto3+c.reader), mustParse(t, proto3+c.writer)); got != c.want {
			t.Errorf("from %s to %s: got %q, want %q", c.writer, c.reader, got, c.want)
		}
	}
}

func TestCompatibilityFollowsReferences(t *testing.T) {
	with := func(name, fieldType string) schema.Schema {
		return mustParse(t, proto3+`import "`+name+`"; message M { map<string, Tree> trees = 1; }`,
			schema.Import{Name: name, Text: proto3 + `message Tree { repeated Tree children = 1; ` + fieldType + ` value = 2; }`})
	}
	writer := with("v1.proto", "string")
	for fieldType, want := range map[string]string{"bytes": "", "int32": "FIELD_SCALAR_KIND_CHANGED #/Tree/2"} {
		if got := reasons(with("v2.proto", fieldType), writer); got != want {
			t.Errorf("to %s: got %q, want %q", fieldType, got, want)
		}
	}
}
