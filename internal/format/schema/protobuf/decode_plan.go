package protobuf

import (
	"cmp"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/document"
)

// denseNumbers is the field number below which a messageView finds fields in a slice.
const denseNumbers = 256

// messageView has what the decoder needs of a message's descriptor, whose methods are too slow to call for each record.
type messageView struct {
	descriptor protoreflect.MessageDescriptor
	// fields are in the order of declaration.
	fields []*fieldView
	dense  []*fieldView
	// wellKnown is the name of a type of google.protobuf that has a JSON form of its own.
	wellKnown protoreflect.Name
	// decimal is set for the decimals of Confluent and of Google, which are shown as ordinary messages.
	decimal bool
	// cost is charged for each message, since its JSON has every field even if it is empty.
	cost int
}

// fieldView is the same for a field or an extension.
type fieldView struct {
	descriptor protoreflect.FieldDescriptor
	// place orders the fields. Extensions come last.
	place int
	// protoName and jsonName are quoted.
	protoName, jsonName string
	kind                protoreflect.Kind
	wireType            protowire.Type
	// oneof is the index of the field's oneof, or -1 unless that has other fields.
	oneof                           int
	list, isMap, optional, required bool
	enum                            protoreflect.EnumValueDescriptors
	null                            bool
	// message is nil for a scalar. It is lazy because types can be recursive.
	message func() *messageView
}

// viewOf returns the view of a message, which it builds on first use.
func (s *parsed) viewOf(m protoreflect.MessageDescriptor) *messageView {
	if v, ok := s.views.Load(m); ok {
		return v.(*messageView)
	}
	v := &messageView{descriptor: m, wellKnown: specialName(m), cost: messageCost}
	v.decimal = m.FullName() == "confluent.type.Decimal" || m.FullName() == "google.type.Decimal"
	for i := range m.Fields().Len() {
		f := s.newFieldView(m.Fields().Get(i), i)
		v.fields = append(v.fields, f)
		v.cost += len(f.protoName) + len(`:null,`)
		if f.enum != nil {
			v.cost += len(f.enum.Get(0).Name())
		}
		if number := int(f.descriptor.Number()); number < denseNumbers {
			v.dense = append(v.dense, make([]*fieldView, max(number+1-len(v.dense), 0))...)
			v.dense[number] = f
		}
	}
	stored, _ := s.views.LoadOrStore(m, v)
	return stored.(*messageView)
}

func (s *parsed) newFieldView(d protoreflect.FieldDescriptor, place int) *fieldView {
	protoName, _ := document.AppendQuoted(nil, d.TextName(), document.Minimal)
	jsonName, _ := document.AppendQuoted(nil, d.JSONName(), document.Minimal)
	f := &fieldView{
		descriptor: d, place: place, protoName: string(protoName), jsonName: string(jsonName),
		kind: d.Kind(), wireType: wireTypeOf(d.Kind()), oneof: -1, list: d.IsList(), isMap: d.IsMap(),
		optional: d.HasPresence() || d.IsExtension(), required: d.Cardinality() == protoreflect.Required,
	}
	if oneof := d.ContainingOneof(); oneof != nil && oneof.Fields().Len() > 1 {
		f.oneof = oneof.Index()
	}
	if enum := d.Enum(); enum != nil {
		f.enum, f.null = enum.Values(), enum.FullName() == "google.protobuf.NullValue"
	}
	if d.Message() != nil {
		f.message = sync.OnceValue(func() *messageView { return s.viewOf(d.Message()) })
	}
	return f
}

// fieldNumbered returns nil for an unknown field.
func (s *parsed) fieldNumbered(m *messageView, number protowire.Number) *fieldView {
	if int(number) < len(m.dense) && m.dense[number] != nil {
		return m.dense[number]
	}
	if f := m.descriptor.Fields().ByNumber(number); f != nil {
		return m.fields[f.Index()]
	}
	if !m.descriptor.ExtensionRanges().Has(number) {
		return nil
	}
	extension, err := s.types.FindExtensionByNumber(m.descriptor.FullName(), number)
	if err != nil {
		return nil
	}
	d := extension.TypeDescriptor()
	v, ok := s.views.Load(d.FullName())
	if !ok {
		v, _ = s.views.LoadOrStore(d.FullName(), s.newFieldView(d, len(m.fields)))
	}
	return v.(*fieldView)
}

// compareFields gives the order of the JSON: fields as they are declared, and then extensions by name.
func compareFields(a, b *fieldView) int {
	if a == b || a.place != b.place {
		return cmp.Compare(a.place, b.place)
	}
	return cmp.Compare(a.descriptor.FullName(), b.descriptor.FullName())
}
