package protobuf

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

const (
	// maxJSONValues limits a record to what can be decoded. In a google.protobuf.Struct every value becomes a message.
	maxJSONValues = maxDecodeCost / messageCost
	// keptMembers limits the stacks of an encoder that is used again.
	keptMembers = 16 << 10
)

var encoders = sync.Pool{New: func() any { return new(encoder) }}

// encoder writes JSON as a payload, by Protobuf's JSON mapping. Equal values get equal bytes.
type encoder struct {
	schema *parsed
	out    []byte
	depth  int
	// members is a stack of the members of the open messages, and entries one of the open maps' entries.
	members []inputMember
	entries []inputEntry
	text    []byte
	// reordered is a field that is not written in the order of the numbers, or nil.
	reordered *inputField
}

type inputMember struct {
	field *inputField
	value document.Value
}

// inputEntry is an entry of a map. Its key is the text, or else the bits of a number, which order puts in order.
type inputEntry struct {
	name        document.Value
	text        []byte
	bits, order uint64
}

func (e *fieldError) inField(name string) *fieldError {
	e.path = append(e.path, name)
	return e
}

func expected(want string, got document.Value) *fieldError {
	return failure("expected %s, got %s", want, schema.Excerpt(got))
}

func (s *parsed) Encode(text []byte, o schema.Options) ([]byte, error) {
	return schema.EncodeText(s, text, o)
}

func (s *parsed) AppendValue(b []byte, v document.Value, o schema.Options) (_ []byte, err error) {
	defer recoverAsError(&err)
	descriptor, err := s.messageNamed(o.Message)
	if err != nil {
		return nil, err
	}
	if schema.ExceedsValues(v.Raw(), maxJSONValues) {
		return nil, fmt.Errorf("the JSON has more than %d values", maxJSONValues)
	}
	m, e := s.inputOf(descriptor), encoders.Get().(*encoder)
	defer e.release()
	e.schema, e.out = s, append(b, m.indexes...)
	if failed := e.message(m, v); failed != nil {
		return nil, failed.within(descriptor)
	}
	if e.reordered != nil && o.Remarks != nil {
		o.Remarks.Reordered = e.reordered.placedBy()
	}
	return e.out, nil
}

// AcceptsArray implements schema.AcceptsArray.
func (s *parsed) AcceptsArray(o schema.Options) bool {
	m, err := s.messageNamed(o.Message)
	return err == nil && (m.FullName() == valueName || m.FullName() == "google.protobuf.ListValue")
}

func (e *encoder) release() {
	if cap(e.members)+cap(e.entries)+cap(e.text) <= keptMembers {
		clear(e.entries[:cap(e.entries)])
		*e = encoder{members: e.members[:0], entries: e.entries[:0], text: e.text}
		encoders.Put(e)
	}
}

// message writes a message without its tag and length.
func (e *encoder) message(m *inputMessage, v document.Value) (failed *fieldError) {
	if e.depth++; e.depth > schema.MaxNesting {
		return failure("messages are nested more than %d deep", schema.MaxNesting)
	}
	if m.special != nil {
		failed = m.special(e, m, v)
	} else {
		failed = e.fields(m, v, document.Value{})
	}
	e.depth--
	return failed
}

// fields writes the members of an object, except the one with the name skip.
func (e *encoder) fields(m *inputMessage, v, skip document.Value) *fieldError {
	if v.Kind() != document.Object {
		return expected("an object", v)
	}
	base, sorted := len(e.members), true
	for name, end := v.First(), v.Next(); name != end; name = name.Next().Next() {
		if name == skip {
			continue
		}
		f := m.byName[string(name.Unquoted())]
		if f == nil {
			f = e.schema.otherField(m, string(name.Unquoted()))
		}
		if f == nil {
			return failure("unknown field %s", schema.Excerpt(name))
		}
		sorted = sorted && (len(e.members) == base || e.members[len(e.members)-1].field.rank < f.rank)
		e.members = append(e.members, inputMember{f, name.Next()})
	}
	members := e.members[base:]
	if !sorted {
		slices.SortFunc(members, func(a, b inputMember) int { return cmp.Compare(a.field.rank, b.field.rank) })
	}
	failed := e.sortedFields(m, members)
	e.members = e.members[:base]
	return failed
}

func (e *encoder) sortedFields(m *inputMessage, members []inputMember) *fieldError {
	var lastSet, lastWritten *inputField
	required := 0
	for i, member := range members {
		var failed *fieldError
		start := len(e.out)
		switch f := member.field; {
		case i > 0 && members[i-1].field.rank == f.rank:
			failed = failure("the field is given twice")
		case member.isAbsent():
			continue
		case lastSet != nil && f.sharesOneof(lastSet):
			failed = failure("%s of the same oneof is already set", lastSet.descriptor.Name())
		default:
			failed = e.field(f, member.value)
		}
		lastSet = member.field
		if failed != nil {
			return failed.inField(string(lastSet.descriptor.Name()))
		}
		if len(e.out) > start {
			e.noteOrder(lastWritten, lastSet)
			lastWritten = lastSet
		}
		if lastSet.required {
			required++
		}
	}
	if required == m.required {
		return nil
	}
	for _, f := range m.fields {
		isSet := func(member inputMember) bool { return member.field == f && !member.isAbsent() }
		if f.required && !slices.ContainsFunc(members, isSet) {
			return failure("the required field is missing").inField(string(f.descriptor.Name()))
		}
	}
	return nil
}

// noteOrder notes the oneof or extension because of which a field follows one with a higher number. before may be nil.
func (e *encoder) noteOrder(before, f *inputField) {
	switch {
	case before == nil || before.number < f.number:
	case before.descriptor.IsExtension():
		e.reordered = before
	default:
		e.reordered = f
	}
}

func (m inputMember) isAbsent() bool {
	return m.value.Kind() == document.Null && (!m.field.takesNull || m.field.list)
}

func (e *encoder) field(f *inputField, v document.Value) *fieldError {
	switch {
	case f.isMap:
		return e.sortedMap(f, v)
	case f.list:
		return e.list(f, v)
	}
	return e.single(f, v)
}

// single writes one value with its tag.
func (e *encoder) single(f *inputField, v document.Value) (failed *fieldError) {
	start := len(e.out)
	e.out = append(e.out, f.tag...)
	switch f.kind {
	case protoreflect.MessageKind:
		content := e.open()
		failed = e.message(e.schema.inputBelow(f), v)
		e.close(content)
	case protoreflect.GroupKind:
		failed = e.message(e.schema.inputBelow(f), v)
		e.out = protowire.AppendTag(e.out, f.number, protowire.EndGroupType)
	default:
		var zero bool
		if zero, failed = e.scalar(f, v); zero && f.implicit {
			e.out = e.out[:start]
		}
	}
	return failed
}

// open leaves one byte for a length, and returns the argument for close.
func (e *encoder) open() (content int) {
	e.out = append(e.out, 0)
	return len(e.out)
}

// close writes the length of what follows open, and moves that if one byte is too little.
func (e *encoder) close(content int) {
	length := uint64(len(e.out) - content)
	if more := protowire.SizeVarint(length) - 1; more > 0 {
		e.out = append(e.out, make([]byte, more)...)
		copy(e.out[content+more:], e.out[content:])
	}
	binary.PutUvarint(e.out[content-1:], length)
}

func (e *encoder) list(f *inputField, v document.Value) (failed *fieldError) {
	if v.Kind() != document.Array {
		return expected("an array", v)
	}
	first, end := v.First(), v.Next()
	if f.packed && first != end {
		e.out = protowire.AppendTag(e.out, f.number, protowire.BytesType)
		defer e.close(e.open())
	}
	for i, item := 0, first; item != end; i, item = i+1, item.Next() {
		if f.packed {
			_, failed = e.scalar(f, item)
		} else {
			failed = e.single(f, item)
		}
		if failed != nil {
			return failed.inField(strconv.Itoa(i))
		}
	}
	return nil
}

// sortedMap writes the entries in the order of their keys.
func (e *encoder) sortedMap(f *inputField, v document.Value) *fieldError {
	if v.Kind() != document.Object {
		return expected("an object", v)
	}
	layout, base := e.schema.inputBelow(f), len(e.entries)
	key, value := layout.byName["key"], layout.byName["value"]
	for name, end := v.First(), v.Next(); name != end; name = name.Next().Next() {
		entry, failed := parseKey(key.kind, name)
		if failed != nil {
			return failed
		}
		e.entries = append(e.entries, entry)
	}
	compare := func(a, b inputEntry) int { return cmp.Or(cmp.Compare(a.order, b.order), bytes.Compare(a.text, b.text)) }
	entries := e.entries[base:]
	slices.SortFunc(entries, compare)
	if e.depth++; len(entries) > 0 && e.depth > schema.MaxNesting { // an entry is a message
		return failure("messages are nested more than %d deep", schema.MaxNesting)
	}
	for i, entry := range entries {
		if i > 0 && compare(entries[i-1], entry) == 0 {
			return failure("the key %s is given twice", schema.Excerpt(entry.name))
		}
		e.out = append(e.out, f.tag...)
		content := e.open()
		e.out = append(e.out, key.tag...)
		if key.kind == protoreflect.StringKind {
			e.out = protowire.AppendBytes(e.out, entry.text)
		} else {
			e.bits(key.kind, entry.bits)
		}
		if failed := e.single(value, entry.name.Next()); failed != nil {
			return failed.inField(shorten(string(entry.name.Unquoted())))
		}
		e.close(content)
	}
	e.depth--
	e.entries = e.entries[:base]
	return nil
}
