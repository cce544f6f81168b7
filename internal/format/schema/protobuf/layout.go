package protobuf

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Message indexes count the messages that a text declares. protoc also gives an index to the entry of each map field, at the
// field's position. The functions here keep the two layouts apart.

// eachMessage calls f with every message of a file and its full name, a parent before its nested messages.
func eachMessage(file *descriptorpb.FileDescriptorProto, f func(name protoreflect.FullName, m *messageProto)) {
	var walk func(protoreflect.FullName, []*messageProto)
	walk = func(scope protoreflect.FullName, messages []*messageProto) {
		for _, m := range messages {
			f(nameIn(scope, m), m)
			walk(nameIn(scope, m), m.NestedType)
		}
	}
	walk(protoreflect.FullName(file.GetPackage()), file.MessageType)
}

func nameIn(scope protoreflect.FullName, m *messageProto) protoreflect.FullName {
	return scope.Append(protoreflect.Name(m.GetName()))
}

type nameSet = map[protoreflect.FullName]bool

// mapEntries returns the map entries of a file. Before its options are interpreted, these are only those of map fields.
func mapEntries(file *descriptorpb.FileDescriptorProto) nameSet {
	entries := nameSet{}
	eachMessage(file, func(name protoreflect.FullName, m *messageProto) {
		if m.GetOptions().GetMapEntry() {
			entries[name] = true
		}
	})
	return entries
}

// moveLast puts the named messages after their siblings. It returns the former index of each other message that has moved.
func moveLast(file *descriptorpb.FileDescriptorProto, names nameSet) map[protoreflect.FullName]int {
	former := map[protoreflect.FullName]int{}
	eachMessage(file, func(scope protoreflect.FullName, parent *messageProto) {
		var first, last []*messageProto
		for i, m := range parent.NestedType {
			if names[nameIn(scope, m)] {
				last = append(last, m)
				continue
			}
			if i != len(first) {
				former[nameIn(scope, m)] = i
			}
			first = append(first, m)
		}
		parent.NestedType = slices.Concat(first, last)
	})
	return former
}

// entryPrecedesMessage reports whether writing a descriptor's map entries as map fields would change the index of a message.
func entryPrecedesMessage(file *descriptorpb.FileDescriptorProto) bool {
	return len(moveLast(proto.CloneOf(file), mapEntries(file))) > 0
}

// identify sets the identity: a hash of the file with map fields, and of the indexes in both ways of counting. It
// reorders the file.
func (s *parsed) identify(resolved *descriptorpb.FileDescriptorProto, implicit nameSet) error {
	s.otherIndexes = moveLast(resolved, implicit)
	s.skipsMapEntries = len(s.otherIndexes) > 0
	shifted := moveLast(resolved, mapEntries(resolved))
	eachMessage(resolved, func(scope protoreflect.FullName, parent *messageProto) {
		for i, m := range parent.NestedType {
			if _, ok := shifted[nameIn(scope, m)]; ok {
				s.otherIndexes[nameIn(scope, m)] = i
			}
		}
	})
	text, err := printFile(resolved, sortOptions)
	if err != nil {
		return err
	}
	sum := sha256.Sum256(fmt.Append(nil, text, shifted, s.otherIndexes)) // fmt sorts the keys of a map
	s.identity, s.countsMapEntries = hex.EncodeToString(sum[:]), len(shifted) > 0
	return nil
}

// CountsMapEntries implements schema.CountsMapEntries.
func (s *parsed) CountsMapEntries() bool { return s.countsMapEntries }

// SkipsMapEntries implements schema.SkipsMapEntries.
func (s *parsed) SkipsMapEntries() bool { return s.skipsMapEntries }
