package protobuf

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"millrace/internal/format/schema"
)

// What converting a payload to JSON may cost, and what its parts cost, in bytes of memory.
const (
	maxDecodeCost = 128 << 20
	messageCost   = 300
	valueCost     = 40
)

// walker checks encoded messages against their descriptors, in linear time and without building them.
//
// Unknown fields are valid, since a newer writer may have added them. A known field with the wrong wire type is not: the library
// would skip it in silence, and it shows that the payload was written with an unrelated schema.
type walker struct {
	extensions protoregistry.ExtensionTypeResolver
	estimate   bool // whether to apply maxDecodeCost
	cost       int
	messages   int
	sawUnknown bool
	spend      schema.Spend
}

// fieldError is an error inside the fields of path, which lists the innermost first.
type fieldError struct {
	path []string
	err  error
}

func (w *walker) check(m protoreflect.MessageDescriptor, data []byte) error {
	e := w.message(m, data, 1)
	if e == nil {
		return nil
	}
	return e.within(m)
}

// within completes the path with the outermost message.
func (e *fieldError) within(m protoreflect.MessageDescriptor) error {
	e.path = append(e.path, string(m.FullName()))
	slices.Reverse(e.path)
	if len(e.path) > 12 {
		e.path = slices.Concat(e.path[:6], []string{"(...)"}, e.path[len(e.path)-5:])
	}
	return fmt.Errorf("%s: %w", strings.Join(e.path, "."), e.err)
}

func (w *walker) message(m protoreflect.MessageDescriptor, data []byte, depth int) *fieldError {
	if depth > schema.MaxNesting {
		return &fieldError{err: fmt.Errorf("messages are nested more than %d deep", schema.MaxNesting)}
	}
	// A group's bytes are read again for each group around it, so the bytes count at each level.
	if w.spend != nil && !w.spend(1, len(data)) {
		return &fieldError{err: schema.ErrInterrupted}
	}
	w.enter(m)
	required := m.RequiredNumbers()
	var present map[protowire.Number]bool
	if required.Len() > 0 {
		present = map[protowire.Number]bool{}
	}
	for len(data) > 0 && w.cost <= maxDecodeCost {
		number, wireType, n := protowire.ConsumeTag(data)
		if n < 0 || number > protowire.MaxValidNumber {
			return &fieldError{err: errors.New("a field's tag is malformed")}
		}
		data = data[n:]
		f := w.fieldOf(m, number)
		w.sawUnknown = w.sawUnknown || f == nil
		n = protowire.ConsumeFieldValue(number, wireType, data)
		var e *fieldError
		if n < 0 {
			e = &fieldError{err: errors.New("the value is truncated or malformed")}
		} else if f != nil {
			e = w.value(f, wireType, data[:n], depth)
		}
		if e != nil {
			name := fmt.Sprintf("(unknown field %d)", number)
			if f != nil {
				name = string(f.Name())
			}
			e.path = append(e.path, name)
			return e
		}
		if f != nil && f.Cardinality() == protoreflect.Required {
			present[number] = true
		}
		data = data[n:]
	}
	if w.cost > maxDecodeCost {
		return &fieldError{err: fmt.Errorf("converting the payload to JSON would take more than %d MiB", maxDecodeCost>>20)}
	}
	for i := range required.Len() {
		if number := required.Get(i); !present[number] {
			return &fieldError{[]string{string(m.Fields().ByNumber(number).Name())}, errors.New("the required field is missing")}
		}
	}
	return nil
}

// enter counts a message. Its JSON has every field, even if the message is empty.
func (w *walker) enter(m protoreflect.MessageDescriptor) {
	w.messages++
	if !w.estimate {
		return
	}
	w.cost += messageCost
	for fields, i := m.Fields(), 0; i < fields.Len(); i++ {
		w.cost += len(fields.Get(i).Name()) + 8
		if enum := fields.Get(i).Enum(); enum != nil {
			w.cost += len(enum.Values().Get(0).Name())
		}
	}
}

func (w *walker) fieldOf(m protoreflect.MessageDescriptor, number protowire.Number) protoreflect.FieldDescriptor {
	if f := m.Fields().ByNumber(number); f != nil || !m.ExtensionRanges().Has(number) {
		return f
	}
	extension, err := w.extensions.FindExtensionByNumber(m.FullName(), number)
	if err != nil {
		return nil
	}
	if w.estimate {
		w.cost += len(extension.TypeDescriptor().FullName())
	}
	return extension.TypeDescriptor()
}

// value checks what follows the tag of a field. Its length is known to be right.
func (w *walker) value(f protoreflect.FieldDescriptor, got protowire.Type, data []byte, depth int) *fieldError {
	want := wireTypeOf(f.Kind())
	packed := got == protowire.BytesType && f.IsList() && want != protowire.BytesType && want != protowire.StartGroupType
	if got != want && !packed {
		return &fieldError{err: fmt.Errorf("the value has wire type %d, and a field of type %s has wire type %d", got, f.Kind(), want)}
	}
	switch got {
	case protowire.BytesType:
		data, _ = protowire.ConsumeBytes(data)
	case protowire.StartGroupType:
		data, _ = protowire.ConsumeGroup(f.Number(), data)
	}
	switch {
	case f.Message() != nil:
		return w.message(f.Message(), data, depth+1)
	case f.Kind() == protoreflect.StringKind && f.Syntax() != protoreflect.Proto2 && !utf8.Valid(data):
		return &fieldError{err: errors.New("the string is not valid UTF-8")}
	case f.Cardinality() == protoreflect.Required && f.Enum() != nil:
		// Readers keep such a number as an unknown field, and then miss the required one.
		if number, _ := protowire.ConsumeVarint(data); isUnknownIn(f.Enum(), protoreflect.EnumNumber(number)) {
			return failure("%d is no value of the closed enum %s", int32(number), f.Enum().FullName())
		}
		fallthrough
	case !packed:
		w.scalar(f, data)
		return nil
	}
	for len(data) > 0 {
		n := protowire.ConsumeFieldValue(f.Number(), want, data)
		if n < 0 {
			return &fieldError{err: errors.New("a packed value is truncated or malformed")}
		}
		w.scalar(f, data[:n])
		data = data[n:]
	}
	return nil
}

func (w *walker) scalar(f protoreflect.FieldDescriptor, data []byte) {
	if !w.estimate {
		return
	}
	w.cost += valueCost + len(data)
	if f.Enum() != nil {
		number, _ := protowire.ConsumeVarint(data)
		if value := f.Enum().Values().ByNumber(protoreflect.EnumNumber(number)); value != nil {
			w.cost += len(value.Name())
		}
	}
}

func wireTypeOf(kind protoreflect.Kind) protowire.Type {
	switch kind {
	case protoreflect.StringKind, protoreflect.BytesKind, protoreflect.MessageKind:
		return protowire.BytesType
	case protoreflect.GroupKind:
		return protowire.StartGroupType
	case protoreflect.Fixed32Kind, protoreflect.Sfixed32Kind, protoreflect.FloatKind:
		return protowire.Fixed32Type
	case protoreflect.Fixed64Kind, protoreflect.Sfixed64Kind, protoreflect.DoubleKind:
		return protowire.Fixed64Type
	}
	return protowire.VarintType
}
