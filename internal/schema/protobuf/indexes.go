package protobuf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/schema"
)

// A payload begins with the path to its message type: a count and that many indexes, all as zigzag varints. The first index is
// among the file's messages, and each further one among the nested messages. A count of 0 stands for the path [0].

// messageOf reads the message indexes, and returns the type and the encoded message.
//
// The indexes count the messages that the text declares. Confluent's Go serializer also counts the entries of map fields, and its
// JavaScript serializer leaves out declared ones. Their reading is used only if the payload contradicts the text's.
func (s *parsed) messageOf(payload []byte) (protoreflect.MessageDescriptor, []byte, error) {
	m, data, err := s.follow(payload, declaredAt)
	if len(s.otherIndexes) == 0 {
		return m, data, err
	}
	other, otherData, otherErr := s.follow(payload, s.otherAt)
	if otherErr == nil && other != m && (err != nil || !s.fits(m, data) && s.fits(other, data)) {
		return other, otherData, nil
	}
	return m, data, err
}

// fits reports whether data is a valid message without unknown fields.
func (s *parsed) fits(m protoreflect.MessageDescriptor, data []byte) bool {
	w := walker{extensions: s.types}
	return w.check(m, data) == nil && !w.sawUnknown
}

// counting returns the message with an index, or nil. No record is a map entry.
type counting func(messages protoreflect.MessageDescriptors, index int64) protoreflect.MessageDescriptor

func declaredAt(messages protoreflect.MessageDescriptors, index int64) protoreflect.MessageDescriptor {
	if index < 0 || index >= int64(messages.Len()) || messages.Get(int(index)).IsMapEntry() {
		return nil
	}
	return messages.Get(int(index))
}

func (s *parsed) otherAt(messages protoreflect.MessageDescriptors, index int64) protoreflect.MessageDescriptor {
	for i := range messages.Len() {
		m := messages.Get(i)
		its, differs := s.otherIndexes[m.FullName()]
		if !differs {
			its = i
		}
		if int64(its) == index && !m.IsMapEntry() {
			return m
		}
	}
	return nil
}

func (s *parsed) follow(payload []byte, messageAt counting) (protoreflect.MessageDescriptor, []byte, error) {
	count, n := binary.Varint(payload)
	if n <= 0 || count < 0 || count > schema.MaxNesting {
		return nil, nil, errors.New("the payload does not begin with Protobuf message indexes")
	}
	payload = payload[n:]
	var m protoreflect.MessageDescriptor
	messages := s.file.Messages()
	for range max(count, 1) {
		var index int64
		if count > 0 {
			if index, n = binary.Varint(payload); n <= 0 {
				return nil, nil, errors.New("the payload ends within its message indexes")
			}
			payload = payload[n:]
		}
		next := messageAt(messages, index)
		if next == nil && m == nil {
			return nil, nil, fmt.Errorf("the schema has no message with index %d", index)
		}
		if next == nil {
			return nil, nil, fmt.Errorf("%s has no nested message with index %d", m.FullName(), index)
		}
		m, messages = next, next.Messages()
	}
	return m, payload, nil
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
	m, _, err := s.messageOf(payload)
	if err != nil {
		return ""
	}
	return string(m.FullName())
}
