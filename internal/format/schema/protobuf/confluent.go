package protobuf

import (
	"crypto/sha256"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"millrace/internal/format/schema"
)

// confluentForms match a schema with the text that Confluent's normalization makes of it. They are separate from the normalized text
// and the identity, whose change would give another id to a request that has one. The zero value matches nothing.
type confluentForms struct {
	// stored is a hash of the normalized text with the extensions in options resolved. sent is the same with all enum values
	// ordered by number and name.
	stored, sent [sha256.Size]byte
}

func confluentFormsOf(src schema.Source, u *unit, resolved *descriptorpb.FileDescriptorProto) confluentForms {
	if hasUninterpretedValue(resolved) {
		c, err := newCompiler(src.Imports)
		if err != nil {
			return confluentForms{}
		}
		c.qualifies = true
		if u, err = c.compile(c.rootName(), u.canonical, len(src.Imports)); err != nil {
			return confluentForms{}
		}
		resolved = u.resolved()
	}
	stored, storedErr := printFile(resolved, sortAll)
	sent, sentErr := (&printer{sorting: sortAll, sortEnums: true}).file(resolved)
	if storedErr != nil || sentErr != nil {
		return confluentForms{}
	}
	return confluentForms{sha256.Sum256([]byte(stored)), sha256.Sum256([]byte(sent))}
}

// hasUninterpretedValue reports whether an option that the linker has found has a message value that could not be interpreted.
func hasUninterpretedValue(file *descriptorpb.FileDescriptorProto) (found bool) {
	visit(file.ProtoReflect(), func(m protoreflect.Message) {
		if u, ok := m.Interface().(*descriptorpb.UninterpretedOption); ok && u.AggregateValue != nil {
			found = found || strings.HasPrefix(u.Name[0].GetNamePart(), ".")
		}
	})
	return found
}

// ConfluentStoresAs implements schema.ConfluentStoresAs.
func (s *parsed) ConfluentStoresAs(stored schema.Schema) bool {
	other, ok := stored.(*parsed)
	return ok && s.confluent != confluentForms{} && s.confluent.sent == other.confluent.stored
}
