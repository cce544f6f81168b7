package protobuf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/schema"
)

// A payload begins with the path to its message type: a count and that many indexes, all as zigzag varints. The first index is
// among the file's messages, and each further one among the nested messages. A count of 0 stands for the path [0].

// maxReadings limits the messages against which one payload is checked.
const maxReadings = 32

// reading is the type of a payload.
type reading struct {
	message protoreflect.MessageDescriptor
	// rival is another message that the indexes can mean and that the data fits as well, or nil.
	rival protoreflect.MessageDescriptor
	// declared is set if message has the payload's indexes in the text.
	declared bool
	data     []byte
}

func (r reading) checkAmbiguity(mixedIndexes bool) error {
	if r.rival != nil && (mixedIndexes || !r.declared) {
		return fmt.Errorf("the message is %s or %s: the schema's serializers disagree on whether message indexes count map fields",
			r.message.FullName(), r.rival.FullName())
	}
	return nil
}

// messageOf reads the message indexes.
//
// They count the messages that the text declares. Confluent's Go serializer also counts the entries of map fields, and its
// JavaScript serializer leaves out declared ones. Their reading is used only if the data fits it better than the text's.
func (s *parsed) messageOf(payload []byte) (reading, error) { return s.meteredMessageOf(payload, nil) }

// meteredMessageOf is messageOf, and charges each reading that it tries.
func (s *parsed) meteredMessageOf(payload []byte, spend schema.Spend) (reading, error) {
	path, data, err := readIndexes(payload, make([]int64, 0, 4))
	if err != nil {
		return reading{}, err
	}
	declared, err := s.declaredAt(path)
	r := reading{message: declared, declared: true, data: data}
	if len(s.otherIndexes) == 0 || len(path) == 1 {
		return r, err
	}
	others := slices.DeleteFunc(s.possiblyAt(s.file.Messages(), path), func(m protoreflect.MessageDescriptor) bool { return m == declared })
	if len(others) == 0 {
		return r, err
	}
	if len(others) > maxReadings {
		r.rival = others[0]
		return r, err
	}
	best := s.fitOf(declared, data, spend)
	for _, m := range others {
		if fit := s.fitOf(m, data, spend); fit > best {
			r, best = reading{message: m, data: data}, fit
		} else if fit == best {
			r.rival = m
		}
	}
	return r, nil
}

// How well data fits a message, in ascending order.
const (
	noMessage = iota
	invalidData
	unknownFields
	exactFit
)

func (s *parsed) fitOf(m protoreflect.MessageDescriptor, data []byte, spend schema.Spend) int {
	w := walker{extensions: s.types, spend: spend}
	switch {
	case m == nil:
		return noMessage
	case w.check(m, data) != nil:
		return invalidData
	case w.sawUnknown:
		return unknownFields
	}
	return exactFit
}

// readIndexes appends the indexes to path, and returns the rest of the payload.
func readIndexes(payload []byte, path []int64) (_ []int64, data []byte, _ error) {
	count, n := binary.Varint(payload)
	if n <= 0 || count < 0 || count > schema.MaxNesting {
		return nil, nil, errors.New("the payload does not begin with Protobuf message indexes")
	}
	data = payload[n:]
	if count == 0 {
		return append(path, 0), data, nil
	}
	for range count {
		index, n := binary.Varint(data)
		if n <= 0 {
			return nil, nil, errors.New("the payload ends within its message indexes")
		}
		path, data = append(path, index), data[n:]
	}
	return path, data, nil
}

// declaredAt follows a path as the text counts. No record is a map entry.
func (s *parsed) declaredAt(path []int64) (m protoreflect.MessageDescriptor, _ error) {
	messages := s.file.Messages()
	for _, index := range path {
		if index < 0 || index >= int64(messages.Len()) || messages.Get(int(index)).IsMapEntry() {
			if m == nil {
				return nil, fmt.Errorf("the schema has no message with index %d", index)
			}
			return nil, fmt.Errorf("%s has no nested message with index %d", m.FullName(), index)
		}
		m = messages.Get(int(index))
		messages = m.Messages()
	}
	return m, nil
}

// possiblyAt returns the messages that a path can mean to any serializer. The one for Go registers all map fields before the
// messages, wherever they stood, so it may count any number of them.
func (s *parsed) possiblyAt(messages protoreflect.MessageDescriptors, path []int64) (found []protoreflect.MessageDescriptor) {
	for i := range messages.Len() {
		m := messages.Get(i)
		other, differs := s.otherIndexes[m.FullName()]
		if !differs {
			other = i
		}
		switch {
		case m.IsMapEntry(), path[0] < int64(min(i, other)), path[0] > int64(max(i, other)):
		case len(path) == 1:
			found = append(found, m)
		default:
			found = append(found, s.possiblyAt(m.Messages(), path[1:])...)
		}
	}
	return found
}

func indexesOf(m protoreflect.MessageDescriptor) []byte {
	var path []int
	for d := protoreflect.Descriptor(m); d.Parent() != nil; d = d.Parent() {
		path = append(path, d.Index())
	}
	if len(path) == 1 && path[0] == 0 {
		return []byte{0}
	}
	out := binary.AppendVarint(nil, int64(len(path)))
	for _, index := range slices.Backward(path) {
		out = binary.AppendVarint(out, int64(index))
	}
	return out
}

// messageNamed finds a message of the schema's own file. The package may be left out, and "" selects the first message.
func (s *parsed) messageNamed(name string) (protoreflect.MessageDescriptor, error) {
	if s.file.Messages().Len() == 0 {
		return nil, errors.New("the schema declares no message")
	}
	first := s.file.Messages().Get(0)
	if name == "" {
		return first, nil
	}
	for _, full := range []string{strings.TrimPrefix(name, "."), string(s.file.Package()) + "." + name} {
		if t, err := s.types.FindMessageByName(protoreflect.FullName(full)); err == nil {
			if m := t.Descriptor(); m.ParentFile() == s.file && !m.IsMapEntry() {
				return m, nil
			}
		}
	}
	return nil, fmt.Errorf("the schema declares no message %q; its first message is %s", shorten(name), first.FullName())
}

func (s *parsed) RecordName(payload []byte) string {
	if payload == nil {
		payload = []byte{0}
	}
	r, err := s.messageOf(payload)
	if err != nil {
		return ""
	}
	return string(r.message.FullName())
}
