package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/structpb"
	"google.golang.org/protobuf/types/known/typepb"

	"millrace/internal/format/schema"
)

const proto3 = `syntax = "proto3"; `

func mustParse(t testing.TB, text string, imports ...schema.Import) schema.Schema {
	t.Helper()
	s, err := Parse(schema.Source{Text: text, Imports: imports})
	if err != nil {
		t.Fatalf("got %v, want this to parse:\n%s", err, text)
	}
	return s
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}

func descriptorOf(t testing.TB, s schema.Schema) *descriptorpb.FileDescriptorProto {
	t.Helper()
	text, _ := s.Format("serialized")
	raw, err := base64.StdEncoding.DecodeString(text)
	file := &descriptorpb.FileDescriptorProto{}
	if err == nil {
		err = proto.Unmarshal(raw, file)
	}
	if err != nil {
		t.Fatalf("the serialized form cannot be read: %v", err)
	}
	return file
}

func encodeDescriptor(t testing.TB, file *descriptorpb.FileDescriptorProto) string {
	t.Helper()
	raw, err := proto.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	return base64.StdEncoding.EncodeToString(raw)
}

// repeat joins n copies of a pattern in which # stands for 1 to n.
func repeat(n int, pattern string) string {
	var b strings.Builder
	for i := range n {
		b.WriteString(strings.ReplaceAll(pattern, "#", fmt.Sprint(i+1)))
	}
	return b.String()
}

// samples returns the files of testdata, which are in the canonical layout.
func samples(t testing.TB) map[string]string {
	t.Helper()
	names, _ := filepath.Glob("testdata/*.proto")
	if len(names) == 0 {
		t.Fatal("got no files in testdata")
	}
	texts := map[string]string{}
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		texts[filepath.Base(name)] = strings.ReplaceAll(string(text), "\r\n", "\n")
	}
	return texts
}

func TestLayoutDoesNotDependOnHowAFileWasSaved(t *testing.T) {
	for name, want := range samples(t) {
		for how, text := range map[string]string{
			"as it is":       want,
			"on one line":    strings.ReplaceAll(want, "\n", " "),
			"BOM and CRLF":   "\ufeff" + strings.ReplaceAll(want, "\n", "\r\n"),
			"with comments":  "/* { \" */" + strings.ReplaceAll(want, "\n", " // it's caf\xe9 }\n"),
			"with tabulator": strings.ReplaceAll(want, "  ", "\t"),
		} {
			if got := mustParse(t, text).Canonical(); got != want {
				t.Errorf("%s, %s: got\n%s\nwant\n%s", name, how, got, want)
			}
		}
	}
}

func TestTextAndDescriptorHaveOneIdentity(t *testing.T) {
	for name, text := range samples(t) {
		s := mustParse(t, text)
		if len(s.(*parsed).otherIndexes) > 0 {
			// The serialized form has the map fields' entries last, so it stands for the text with those fields last.
			s = mustParse(t, mustParse(t, encodeDescriptor(t, descriptorOf(t, s))).Canonical())
		}
		file := descriptorOf(t, s)
		file.Name = new("another/name.proto")
		withJSONNames := encodeDescriptor(t, file)
		visit(file.ProtoReflect(), func(m protoreflect.Message) {
			if f, ok := m.Interface().(*fieldProto); ok && f.GetJsonName() == jsonName(f.GetName()) {
				f.JsonName = nil
			}
		})
		for _, encoded := range []string{withJSONNames, encodeDescriptor(t, file), strings.TrimRight(withJSONNames, "=") + "\r\n"} {
			d := mustParse(t, encoded)
			if d.Identity() != s.Identity() || d.Normalized() != s.Normalized() {
				t.Errorf("%s: the descriptor is another schema: got\n%s\nwant\n%s", name, d.Normalized(), s.Normalized())
			}
			if again := mustParse(t, d.Canonical()); again.Identity() != s.Identity() {
				t.Errorf("%s: the descriptor's text is another schema: got\n%s\nwant\n%s", name, again.Normalized(), s.Normalized())
			}
		}
	}
}

func TestDescriptorsOfGeneratedCodeSurvive(t *testing.T) {
	for _, generated := range []protoreflect.FileDescriptor{structpb.File_google_protobuf_struct_proto, typepb.File_google_protobuf_type_proto} {
		want := protodesc.ToFileDescriptorProto(generated)
		got := descriptorOf(t, mustParse(t, mustParse(t, encodeDescriptor(t, want)).Canonical()))
		got.Name = want.Name
		if !proto.Equal(got, want) {
			t.Errorf("got %v\nwant %v", got, want)
		}
	}
}

func TestIdentity(t *testing.T) {
	for _, c := range []struct {
		a, b string
		same bool
	}{
		{`message A { optional A a = 1; }`, `syntax = "proto2"; message A { optional .A a = 0x1; }`, true},
		{`option go_package = "a"; option java_package = "b";`, `option java_package = 'b'; option go_package = "a";`, true},
		{proto3 + `message A { int32 a_b = 1 [json_name = "aB"]; }`, proto3 + `message A { int32 a_b = 1; }`, true},
		{proto3 + `message A { map<string, A> m = 1; }`,
			proto3 + `message A { repeated .A.MEntry m = 1; message MEntry { option map_entry = true; string key = 1; A value = 2; } }`, true},
		{`message A { reserved 1, 3 to 4, "a", 7; }`, `message A { reserved 1, 3 to 4, 7; reserved "a"; }`, true},
		{`message A { int32 a = 1; }`, `message A { optional int32 a = 1; }`, true},
		{`import "google/type/date.proto"; import "google/type/date.proto";`, `import "google/type/date.proto";`, true},
		{proto3 + `message A { int32 a_b = 1 [json_name = "x"]; }`, proto3 + `message A { int32 a_b = 1; }`, false},
		{proto3 + `message A { optional int32 a = 1; }`, proto3 + `message A { int32 a = 1; }`, false},
		{`message A {} message B {}`, `message B {} message A {}`, false},
		{`option (undefined) = 1;`, `option (undefined) = 2;`, false},
	} {
		if got := mustParse(t, c.a).Identity() == mustParse(t, c.b).Identity(); got != c.same {
			t.Errorf("%s\n%s\ngot the same identity: %v, want %v", c.a, c.b, got, c.same)
		}
	}
}

func TestNormalized(t *testing.T) {
	got := mustParse(t, proto3+`package p; import "google/type/month.proto"; import "google/type/date.proto";
		option java_package = "j"; option go_package = "g";
		enum E { Z = 0; B = 2; N = -1; } message M { E b = 2; M a = 1; }`).Normalized()
	const want = `syntax = "proto3";
package p;

import "google/type/date.proto";
import "google/type/month.proto";

option go_package = "g";
option java_package = "j";

message M {
  .p.M a = 1;
  .p.E b = 2;
}
enum E {
  Z = 0;
  N = -1;
  B = 2;
}
`
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestUndefinedOptionsStayInTheTextOnly(t *testing.T) {
	s := mustParse(t, proto3+`import "validate/validate.proto"; option (scalapb.options) = { flat_package: true };
		message A { option (table) = "a"; oneof o { option (mine) = true; string s = 1 [(validate.rules).string.min_len = 1, deprecated = true]; } }`)
	for _, want := range []string{"validate/validate.proto", "flat_package: true", `(table) = "a"`, "(mine) = true", "(validate.rules).string.min_len = 1"} {
		if !strings.Contains(s.Canonical(), want) {
			t.Errorf("got\n%s\nwant %s in it", s.Canonical(), want)
		}
	}
	file := descriptorOf(t, s)
	options := file.MessageType[0].Field[0].Options
	if len(file.Dependency) > 0 || len(options.UninterpretedOption) > 0 || !options.GetDeprecated() {
		t.Errorf("got the descriptor %v, want no import and only the option deprecated", file)
	}
}

// TestToleratedErrors provokes each error of the library that is recognized by its text.
func TestToleratedErrors(t *testing.T) {
	for _, text := range []string{
		proto3 + `message A { option (table) = "a"; }`,
		proto3 + `message A { repeated MEntry m = 1; message MEntry { option map_entry = true; string key = 1; A value = 2; } }`,
		`syntax = "proto2"; message A { string s = 1; }`,
		`syntax = "proto2"; message A { extensions 1 to 9; } extend A {}`,
		proto3 + `import "google/protobuf/any.proto"; import "google/protobuf/any.proto"; message A {}`,
	} {
		if _, err := Parse(schema.Source{Text: text}); err != nil {
			t.Errorf("%s: got %v, want it accepted", text, err)
		}
	}
}

func TestBuiltInImports(t *testing.T) {
	text := proto3
	for name := range strings.FieldsSeq(`calendar_period color date datetime dayofweek decimal expr fraction interval latlng
		localized_text money month phone_number postal_address quaternion timeofday`) {
		text += `import "google/type/` + name + `.proto";`
	}
	for name := range strings.FieldsSeq("any api descriptor duration empty field_mask source_context struct timestamp type wrappers") {
		text += `import "google/protobuf/` + name + `.proto";`
	}
	text += `import "confluent/meta.proto"; import "confluent/type/decimal.proto"; import "confluent/type/variant.proto";`
	if got, want := len(descriptorOf(t, mustParse(t, text)).Dependency), strings.Count(text, "import"); got != want {
		t.Errorf("got %d imports that exist, want %d", got, want)
	}
}

func TestReferences(t *testing.T) {
	money := schema.Import{Name: "money.proto", Text: proto3 + `package p; message Money { int64 cents = 1; }`}
	money.Text, _ = mustParse(t, money.Text).Format("serialized")
	public := schema.Import{Name: "all.proto", Text: `import public "money.proto";`}
	date := schema.Import{Name: "google/type/date.proto", Text: proto3 + `package p; message Money { int64 cents = 1; }`}
	for path, imports := range map[string][]schema.Import{
		"money.proto":            {money},
		"all.proto":              {money, public},
		"another-name.proto":     {money},
		"google/type/date.proto": {date},
	} {
		s := mustParse(t, proto3+`import "`+path+`"; message A { p.Money m = 1; }`, imports...)
		got, err := s.Decode([]byte{0, 0x0a, 2, 0x08, 5}, schema.Options{})
		if want := `{"m":{"cents":"5"}}`; err != nil || string(got) != want {
			t.Errorf("through %s: got %s, %v, want %s", path, got, err, want)
		}
	}
}

func TestFilesAreNeverRead(t *testing.T) {
	_, err := Parse(schema.Source{Text: `import "testdata/proto3.proto"; message A { optional shop.Order o = 1; }`})
	wantError(t, err, `type "shop.Order" is not defined; the import "testdata/proto3.proto" is not among the schema's references`)
}

func TestRefusals(t *testing.T) {
	deep := &messageProto{Name: new("A")}
	for range 200 {
		deep = &messageProto{Name: new("A"), NestedType: []*messageProto{deep}}
	}
	descriptor := func(m *messageProto) string {
		return encodeDescriptor(t, &descriptorpb.FileDescriptorProto{MessageType: []*messageProto{m}})
	}
	for _, c := range []struct{ text, want string }{
		{"", "the schema is empty"},
		{"// nothing", "the schema is empty"},
		{"hello", "neither the text of a .proto file nor a FileDescriptorProto"},
		{`{"type":"string"}`, "line 1, column 1: syntax error"},
		{"message A {\n  /* é */ optional B b = 1;\n}", `line 2, column 20: type "B" is not defined`},
		{"message A {\n", "line 2, column 1: syntax error: unexpected end of file"},
		{"message A {}\n /* a", "line 2, column 2: the comment is not closed"},
		{proto3 + "message A {\nint32 a = 1;\nint32 b = 1; }", "line 3, column 11: message A: fields a and b both have the same tag 1"},
		{`edition = "unknown extension ";`, "not recognized"},
		{`message A { repeated E e = 1; message E { option map_entry = true; } }`, "invalid map"},
		{"option a = " + strings.Repeat("{a:", 101), "nested more than 100 deep"},
		{"message " + strings.Repeat("A", 1001) + " {}", "more than 1000 bytes"},
		{strings.Repeat("message "+strings.Repeat("A", 400)+" {", 3), "more than 1000 bytes"},
		{"option " + strings.Repeat("(a) . ", 600) + "a = 1;", "more than 1000 bytes"},
		{"enum E {" + repeat(schema.MaxNames, "V# = #;") + "}", "more than 10000 types, fields and other names"},
		{"message A {" + strings.Repeat(" ", 500_000) + "reserved " + repeat(200, `"a#",`), "on one line"},
		{"message A { extensions " + repeat(1000, "#,") + "2000 [" + repeat(1000, "(o#) = 1,"), "tokens"},
		{descriptor(deep), "nested more than 100 deep"},
		{descriptor(&messageProto{Name: new("A {} message B")}), "is not a valid name"},
	} {
		_, err := Parse(schema.Source{Text: c.text})
		wantError(t, err, c.want)
	}
	if _, err := Parse(schema.Source{Text: strings.Repeat(" ", schema.MaxBytes+1)}); !errors.Is(err, schema.ErrTooLarge) {
		t.Errorf("got %v, want ErrTooLarge", err)
	}
}

func TestRefusedReferences(t *testing.T) {
	// Each file imports the two before it, which makes the number of chains a Fibonacci number.
	diamonds := []schema.Import{{Name: "0"}, {Name: "1"}}
	chain := []schema.Import{{Name: "0"}}
	for i := 2; i <= 30; i++ {
		diamonds = append(diamonds, schema.Import{Name: fmt.Sprint(i), Text: fmt.Sprintf(`import public "%d"; import public "%d";`, i-1, i-2)})
	}
	for i := 1; i <= schema.MaxReferenceDepth; i++ {
		chain = append(chain, schema.Import{Name: fmt.Sprint(i), Text: fmt.Sprintf(`import "%d";`, i-1)})
	}
	for want, imports := range map[string][]schema.Import{
		"too many files":                  diamonds,
		"nested more than 32 deep":        chain,
		`"b" imports itself`:              {{Name: "a", Text: `import "b";`}, {Name: "b", Text: `import "a";`}},
		`reference "a": line 1, column 9`: {{Name: "a", Text: "message {"}},
	} {
		_, err := Parse(schema.Source{Text: fmt.Sprintf("import %q;", imports[len(imports)-1].Name), Imports: imports})
		wantError(t, err, want)
	}
}
