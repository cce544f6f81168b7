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
func (s *parsed) messageOf(payload []byte) (protoreflect.MessageDescriptor, []byte, error) {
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

// messageAt counts as a descriptor does, with map entries. No record is a map entry, so an index that selects one comes from a
// client that counts the message declarations of the text.
func messageAt(messages protoreflect.MessageDescriptors, index int64) protoreflect.MessageDescriptor {
	if index < 0 || index >= int64(messages.Len()) {
		return nil
	}
	if m := messages.Get(int(index)); !m.IsMapEntry() {
		return m
	}
	for i := range messages.Len() {
		if m := messages.Get(i); !m.IsMapEntry() {
			if index--; index < 0 {
				return m
			}
		}
	}
	return nil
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
