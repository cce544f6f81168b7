package protobuf

import (
	"bytes"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

const (
	valueName     = "google.protobuf.Value"
	nullValueName = "google.protobuf.NullValue"
)

// specialEncoder returns the function for a well-known type with its own JSON form, or nil. A schema may declare other
// fields under such a name, for which the functions return an error, or panic into recoverAsError.
func specialEncoder(name protoreflect.FullName) func(*encoder, *inputMessage, document.Value) *fieldError {
	if name.Parent() != "google.protobuf" {
		return nil
	}
	switch name.Name() {
	case "Any":
		return (*encoder).packed
	case "Timestamp":
		return (*encoder).timestamp
	case "Duration", "FieldMask":
		return (*encoder).byLibrary
	case "Value":
		return (*encoder).dynamic
	case "Struct", "ListValue", "BoolValue", "Int32Value", "Int64Value", "UInt32Value", "UInt64Value", "FloatValue",
		"DoubleValue", "StringValue", "BytesValue":
		return (*encoder).wrapped
	}
	return nil
}

// wrapped writes a message whose JSON is that of its only field.
func (e *encoder) wrapped(m *inputMessage, v document.Value) *fieldError {
	return e.field(m.fields[0], v)
}

// valueFields are the fields of a google.protobuf.Value.
var valueFields = [...]string{
	document.Null: "null_value", document.False: "bool_value", document.True: "bool_value",
	document.Number: "number_value", document.String: "string_value", document.Array: "list_value",
	document.Object: "struct_value",
}

func (e *encoder) dynamic(m *inputMessage, v document.Value) *fieldError {
	return e.field(m.byName[valueFields[v.Kind()]], v)
}

func (e *encoder) timestamp(m *inputMessage, v document.Value) *fieldError {
	const want = `a time from the years 1 to 9999, such as "2024-02-29T13:45:00Z"`
	if v.Kind() != document.String {
		return expected(want, v)
	}
	text := string(v.Unquoted())
	t, err := time.Parse(time.RFC3339Nano, text)
	point := strings.IndexAny(text, ".,")
	tooFine := point >= 0 && strings.LastIndexAny(text, "Z-+")-point > len(".999999999")
	if year := t.UTC().Year(); err != nil || year < 1 || year > 9999 || tooFine {
		return expected(want, v)
	}
	for i, part := range [...]int64{t.Unix(), int64(t.Nanosecond())} {
		f := m.fields[i]
		if wireTypeOf(f.kind) == protowire.BytesType || f.kind == protoreflect.GroupKind {
			return failure("%s does not have the fields of that well-known type", m.descriptor.FullName())
		}
		if part != 0 {
			e.out = append(e.out, f.tag...)
			e.bits(f.kind, uint64(part))
		}
	}
	return nil
}

// byLibrary writes the types that are too rare to matter for speed. Their JSON is one string.
func (e *encoder) byLibrary(m *inputMessage, v document.Value) *fieldError {
	if v.Kind() != document.String {
		return expected("a string", v)
	}
	if bytes.Count(v.Unquoted(), []byte(",")) > maxJSONValues { // the paths of a mask
		return failure("the string has more than %d parts", maxJSONValues)
	}
	message := dynamicpb.NewMessage(m.descriptor)
	err := protojson.Unmarshal(v.Raw(), message)
	if err != nil {
		return expected("a "+string(m.descriptor.FullName()), v)
	}
	if e.out, err = (proto.MarshalOptions{Deterministic: true}).MarshalAppend(e.out, message); err != nil {
		return &fieldError{err: libraryError(err)}
	}
	return nil
}

// packed writes a google.protobuf.Any.
func (e *encoder) packed(m *inputMessage, v document.Value) *fieldError {
	if v.Kind() != document.Object {
		return expected("an object", v)
	}
	typeName, valueMember, members := findAnyMembers(v)
	if members == 0 {
		return nil
	}
	if typeName == (document.Value{}) || typeName.Next().Kind() != document.String {
		return failure(`a %s needs a string named "@type"`, m.descriptor.FullName())
	}
	t, err := e.schema.types.FindMessageByURL(string(typeName.Next().Unquoted()))
	if err != nil {
		return failure("the schema neither declares nor imports the type %s", schema.Excerpt(typeName.Next()))
	}
	if failed := e.single(m.byName["type_url"], typeName.Next()); failed != nil {
		return failed
	}
	inner, start := e.schema.inputOf(t.Descriptor()), len(e.out)
	e.out = append(e.out, m.byName["value"].tag...)
	content := e.open()
	var failed *fieldError
	// Some libraries give an Empty a "value", as if it had its own JSON form.
	switch hasValue := members == 2 && valueMember != (document.Value{}); {
	case hasValue && (inner.special != nil || inner.descriptor.FullName() == "google.protobuf.Empty"):
		failed = e.message(inner, valueMember.Next())
	case inner.special != nil:
		failed = failure(`the type %s needs "value", and no other member`, inner.descriptor.FullName())
	default:
		failed = e.fields(inner, v, typeName)
	}
	if len(e.out) == content {
		e.out = e.out[:start]
	} else {
		e.close(content)
	}
	return failed
}

// findAnyMembers returns the names "@type" and "value" of an object, or zero for each that it lacks, and its size.
func findAnyMembers(v document.Value) (typeName, value document.Value, members int) {
	for name, end := v.First(), v.Next(); name != end; name = name.Next().Next() {
		switch members++; string(name.Unquoted()) {
		case "@type":
			typeName = name
		case "value":
			value = name
		}
	}
	return typeName, value, members
}
