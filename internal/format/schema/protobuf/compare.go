package protobuf

import (
	"fmt"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/schema"
)

// maxIncompatibilities limits the list that CanRead returns.
const maxIncompatibilities = 100

// comparison applies Confluent's documented rules. Messages are matched by name and fields by number. Whatever it does not report
// is compatible: added messages, added, removed and renamed fields, a removed oneof, and all changes of enums, options and services.
//
// Its messages say "reader" and "writer", because a check for forward compatibility has the new schema as the writer.
type comparison struct {
	queue  []messagePair
	queued map[messagePair]bool
	found  []schema.Incompatibility
}

type messagePair struct {
	reader, writer protoreflect.MessageDescriptor
}

func (s *parsed) CanRead(writer schema.Schema) []schema.Incompatibility {
	w, ok := writer.(*parsed)
	if !ok {
		return []schema.Incompatibility{{Kind: "SCHEMA_TYPE_CHANGED", Path: "#/", Message: fmt.Sprintf("A Protobuf schema cannot read data written with a schema of type %s.", writer.Type())}}
	}
	c := comparison{queued: map[messagePair]bool{}}
	if s.file.Package() != w.file.Package() {
		c.report("PACKAGE_CHANGED", "#/", "The package is %q in the writer's schema and %q in the reader's. Keep the package, or use another subject.",
			w.file.Package(), s.file.Package())
	}
	c.declarations(s.file.Messages(), w.file.Messages())
	// The queue grows by the imported messages that fields refer to.
	for i := 0; i < len(c.queue); i++ {
		c.fields(c.queue[i].reader, c.queue[i].writer)
		c.oneofs(c.queue[i].reader, c.queue[i].writer)
	}
	return c.found
}

func (c *comparison) report(kind, path, format string, args ...any) {
	if len(c.found) < maxIncompatibilities {
		c.found = append(c.found, schema.Incompatibility{Kind: kind, Path: path, Message: fmt.Sprintf(format, args...)})
	}
}

// localName is the name of a declaration without its package.
func localName(d protoreflect.Descriptor) string {
	return strings.TrimPrefix(string(d.FullName()), string(d.ParentFile().Package())+".")
}

// pathOf returns a path such as #/Order/Line/3, in which a field is named by its number.
func pathOf(d protoreflect.Descriptor) string {
	if f, ok := d.(protoreflect.FieldDescriptor); ok {
		return fmt.Sprintf("%s/%d", pathOf(f.Parent()), f.Number())
	}
	return "#/" + strings.ReplaceAll(localName(d), ".", "/")
}

func (c *comparison) enqueue(reader, writer protoreflect.MessageDescriptor) {
	if pair := (messagePair{reader, writer}); !c.queued[pair] {
		c.queued[pair] = true
		c.queue = append(c.queue, pair)
	}
}

func (c *comparison) declarations(reader, writer protoreflect.MessageDescriptors) {
	for i := range writer.Len() {
		w := writer.Get(i)
		switch r := reader.ByName(w.Name()); {
		case w.IsMapEntry(): // compared with its field, whose name may change
		case r == nil:
			c.report("MESSAGE_REMOVED", pathOf(w), "The reader's schema lacks the message %s. Keep it: records may have that type.", w.FullName())
		default:
			c.enqueue(r, w)
			c.declarations(r.Messages(), w.Messages())
		}
	}
}

func (c *comparison) fields(reader, writer protoreflect.MessageDescriptor) {
	for i := range writer.Fields().Len() {
		w := writer.Fields().Get(i)
		if r := reader.Fields().ByNumber(w.Number()); r != nil {
			c.field(r, w)
		} else if w.Cardinality() == protoreflect.Required {
			c.report("REQUIRED_FIELD_REMOVED", pathOf(w), "The reader's schema lacks the required field %s (number %d).", w.FullName(), w.Number())
		}
	}
	for i := range reader.Fields().Len() {
		r := reader.Fields().Get(i)
		w := writer.Fields().ByNumber(r.Number())
		if r.Cardinality() == protoreflect.Required && (w == nil || w.Cardinality() != protoreflect.Required) {
			c.report("REQUIRED_FIELD_ADDED", pathOf(r), "The field %s (number %d) is required in the reader's schema, but the writer's data may lack it. Make it optional.",
				r.FullName(), r.Number())
		}
	}
}

func (c *comparison) field(r, w protoreflect.FieldDescriptor) {
	if kind := c.typeChange(r, w); kind != "" {
		c.report(kind, pathOf(r), "The field %s (number %d) has the type %s in the writer's schema and %s in the reader's. Use a new field number for the new type.",
			r.FullName(), r.Number(), typeName(w), typeName(r))
		return
	}
	// Repeated numbers may be packed, which a singular field cannot read. Strings, bytes and messages are encoded alike either way.
	numeric := r.Message() == nil && encodingOf(r.Kind()) != protoreflect.BytesKind
	if numeric && r.Cardinality() != w.Cardinality() {
		c.report("FIELD_NUMERIC_LABEL_CHANGED", pathOf(r), "The numeric field %s (number %d) is %s in the writer's schema and %s in the reader's. Use a new field number.",
			r.FullName(), r.Number(), w.Cardinality(), r.Cardinality())
	}
}

// typeChange returns the kind of incompatibility between the types of two fields, or "".
func (c *comparison) typeChange(r, w protoreflect.FieldDescriptor) string {
	switch {
	case r.IsMap() && w.IsMap():
		if kind := c.typeChange(r.MapKey(), w.MapKey()); kind != "" {
			return kind
		}
		return c.typeChange(r.MapValue(), w.MapValue())
	case r.Message() == nil && w.Message() == nil:
		if encodingOf(r.Kind()) != encodingOf(w.Kind()) {
			return "FIELD_SCALAR_KIND_CHANGED"
		}
		return ""
	case r.Kind() != w.Kind(), r.IsMap() != w.IsMap():
		return "FIELD_KIND_CHANGED"
	}
	rm, wm := r.Message(), w.Message()
	// The package is not on the wire, so a message may move to another one if its fields stay compatible.
	if localName(rm) != localName(wm) && rm.FullName() != wm.FullName() {
		return "FIELD_NAMED_TYPE_CHANGED"
	}
	c.enqueue(rm, wm)
	return ""
}

// encodingOf returns one kind for all scalar kinds that can read each other's values.
func encodingOf(kind protoreflect.Kind) protoreflect.Kind {
	switch kind {
	case protoreflect.Int32Kind, protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.BoolKind, protoreflect.EnumKind:
		return protoreflect.Int64Kind
	case protoreflect.Sint32Kind:
		return protoreflect.Sint64Kind
	case protoreflect.StringKind:
		return protoreflect.BytesKind
	case protoreflect.Sfixed32Kind:
		return protoreflect.Fixed32Kind
	case protoreflect.Sfixed64Kind:
		return protoreflect.Fixed64Kind
	}
	return kind
}

func typeName(f protoreflect.FieldDescriptor) string {
	switch {
	case f.IsMap():
		return "map<" + typeName(f.MapKey()) + ", " + typeName(f.MapValue()) + ">"
	case f.Kind() == protoreflect.GroupKind:
		return "group " + string(f.Message().FullName())
	case f.Message() != nil:
		return string(f.Message().FullName())
	case f.Enum() != nil:
		return string(f.Enum().FullName())
	}
	return f.Kind().String()
}

func (c *comparison) oneofs(reader, writer protoreflect.MessageDescriptor) {
	for i := range reader.Oneofs().Len() {
		r := reader.Oneofs().Get(i)
		if r.IsSynthetic() { // a proto3 optional field
			continue
		}
		if w := writer.Oneofs().ByName(r.Name()); w != nil && !w.IsSynthetic() {
			c.existingOneof(r, w, reader, writer)
		} else {
			c.newOneof(r, writer)
		}
	}
}

func (c *comparison) existingOneof(r, w protoreflect.OneofDescriptor, reader, writer protoreflect.MessageDescriptor) {
	for i := range w.Fields().Len() {
		f := w.Fields().Get(i)
		if kept := reader.Fields().ByNumber(f.Number()); kept == nil || kept.ContainingOneof() != r {
			c.report("ONEOF_FIELD_REMOVED", fmt.Sprintf("%s/%d", pathOf(r), f.Number()),
				"The oneof %s of the reader's schema lacks the field %s (number %d), so the reader would see it as not set. Keep the field in the oneof.",
				r.FullName(), f.Name(), f.Number())
		}
	}
	for i := range r.Fields().Len() {
		f := r.Fields().Get(i)
		if old := writer.Fields().ByNumber(f.Number()); old != nil && old.ContainingOneof() != w {
			c.report("FIELD_MOVED_TO_EXISTING_ONEOF", fmt.Sprintf("%s/%d", pathOf(r), f.Number()),
				"The field %s (number %d) is in the oneof %s only in the reader's schema, and the writer may set it together with another member. Use a new field number.",
				f.Name(), f.Number(), r.FullName())
		}
	}
}

// newOneof allows a oneof whose members the writer cannot set together: one existing field, or members of one oneof with another name.
func (c *comparison) newOneof(r protoreflect.OneofDescriptor, writer protoreflect.MessageDescriptor) {
	var first protoreflect.FieldDescriptor
	for i := range r.Fields().Len() {
		switch old := writer.Fields().ByNumber(r.Fields().Get(i).Number()); {
		case old == nil:
		case first == nil:
			first = old
		case old.ContainingOneof() == nil, old.ContainingOneof() != first.ContainingOneof():
			c.report("MULTIPLE_FIELDS_MOVED_TO_ONEOF", pathOf(r),
				"The reader's oneof %s has the fields %s and %s, which the writer may set together. Move at most one existing field into a new oneof.",
				r.FullName(), first.Name(), old.Name())
			return
		}
	}
}
