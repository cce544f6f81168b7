package protobuf

import (
	"strings"
	"sync/atomic"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/document"
)

// inputMessage is what the encoder needs of a message's descriptor, whose methods are too slow to call for each value.
type inputMessage struct {
	descriptor protoreflect.MessageDescriptor
	// indexes begin a payload of this message.
	indexes []byte
	// fields are in the order of their declaration.
	fields []*inputField
	byName map[string]*inputField
	// required counts the required fields.
	required int
	// special writes a well-known type that has its own JSON form. It is nil for other messages.
	special func(*encoder, *inputMessage, document.Value) *fieldError
}

// inputField is the same for a field or an extension.
type inputField struct {
	descriptor protoreflect.FieldDescriptor
	kind       protoreflect.Kind
	number     protowire.Number
	// tag precedes a single value.
	tag []byte
	// rank orders the fields in a payload. Its high half is equal within a oneof.
	rank int64

	list, packed, isMap, required bool
	// implicit fields are left out if they are zero.
	implicit bool
	// takesNull is set if null is a value, and does not mean that the field is absent.
	takesNull bool
	// message is set on first use, because messages can refer to each other.
	message atomic.Pointer[inputMessage]
}

// The order of the fields is that of Go's library. A key must keep its bytes, since they decide its partition.
const (
	extensionRank = iota << 32
	fieldRank
	firstOneofRank
)

// inputOf returns the plan of a message.
func (s *parsed) inputOf(d protoreflect.MessageDescriptor) *inputMessage {
	if m, ok := s.inputs.Load(d); ok {
		return m.(*inputMessage)
	}
	m := &inputMessage{descriptor: d, indexes: indexesOf(d), special: specialEncoder(d.FullName())}
	m.byName, m.required = map[string]*inputField{}, d.RequiredNumbers().Len()
	fields := d.Fields()
	for i := range fields.Len() {
		m.fields = append(m.fields, newInputField(fields.Get(i)))
	}
	for _, f := range m.fields {
		for _, name := range []string{f.descriptor.TextName(), f.descriptor.JSONName()} {
			m.byName[name] = m.fields[fieldNamed(fields, name).Index()]
		}
	}
	s.inputs.Store(d, m)
	return m
}

func fieldNamed(fields protoreflect.FieldDescriptors, name string) protoreflect.FieldDescriptor {
	if f := fields.ByJSONName(name); f != nil {
		return f
	}
	return fields.ByTextName(name)
}

func newInputField(d protoreflect.FieldDescriptor) *inputField {
	f := &inputField{descriptor: d, kind: d.Kind(), number: d.Number()}
	f.tag = protowire.AppendTag(nil, f.number, wireTypeOf(f.kind))
	f.list, f.packed, f.isMap = d.IsList(), d.IsPacked(), d.IsMap()
	f.required = d.Cardinality() == protoreflect.Required
	f.implicit = !d.HasPresence() && !d.IsList() && !d.ContainingMessage().IsMapEntry()
	if d.Message() != nil {
		f.takesNull = d.Message().FullName() == valueName
	} else if d.Enum() != nil {
		f.takesNull = d.Enum().FullName() == nullValueName
	}
	switch oneof := d.ContainingOneof(); {
	case d.IsExtension():
		f.rank = extensionRank
	case oneof == nil || oneof.IsSynthetic():
		f.rank = fieldRank
	default:
		f.rank = firstOneofRank + int64(oneof.Index())<<32
	}
	f.rank += int64(f.number)
	return f
}

// sharesOneof reports whether only one of two fields may be set.
func (f *inputField) sharesOneof(other *inputField) bool {
	return f.rank >= firstOneofRank && f.rank>>32 == other.rank>>32
}

// placedBy names what decides the rank of an extension or of a member of a oneof.
func (f *inputField) placedBy() string {
	if f.descriptor.IsExtension() {
		return "the extension " + string(f.descriptor.FullName())
	}
	return "the oneof " + string(f.descriptor.ContainingOneof().FullName())
}

// inputBelow returns the plan of a field's message.
func (s *parsed) inputBelow(f *inputField) *inputMessage {
	m := f.message.Load()
	if m == nil {
		m = s.inputOf(f.descriptor.Message())
		f.message.Store(m)
	}
	return m
}

// otherField finds an extension, which is named in brackets, or a group by its name in lower case. It may return nil.
func (s *parsed) otherField(m *inputMessage, name string) *inputField {
	if f := fieldNamed(m.descriptor.Fields(), name); f != nil {
		return m.fields[f.Index()]
	}
	if !strings.HasPrefix(name, "[") || !strings.HasSuffix(name, "]") {
		return nil
	}
	extension, err := s.types.FindExtensionByName(protoreflect.FullName(name[1 : len(name)-1]))
	if err != nil || extension.TypeDescriptor().ContainingMessage().FullName() != m.descriptor.FullName() {
		return nil
	}
	return newInputField(extension.TypeDescriptor())
}
