package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"sync"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"millrace/internal/format/schema"
)

type parsed struct {
	canonical  string
	normalized string
	confluent  confluentForms
	identity   string
	serialized []byte
	file       protoreflect.FileDescriptor
	types      *dynamicpb.Types // of the file and its imports, for extensions and google.protobuf.Any
	// views has a *messageView for each descriptor, and a *fieldView for the name of each extension, that was decoded.
	views sync.Map

	// otherIndexes has the index of a message for clients that count map entries where the text does not, or the reverse.
	otherIndexes     map[protoreflect.FullName]int
	countsMapEntries bool
	skipsMapEntries  bool

	// inputs has the inputMessage of each descriptor that has been encoded.
	inputs sync.Map
}

// Parse parses the text of a .proto file, or a FileDescriptorProto in base64.
func Parse(src schema.Source) (_ schema.Schema, err error) {
	defer recoverAsError(&err)
	c, err := newCompiler(src.Imports)
	if err != nil {
		return nil, err
	}
	u, err := c.compile(c.rootName(), src.Text, len(src.Imports))
	if err != nil {
		return nil, err
	}
	if u.canonical == "" {
		return nil, errors.New("the schema is empty")
	}
	if !src.Stored {
		// The registry stores the canonical text, and must be able to parse it again.
		if _, err := scan(u.canonical); err != nil {
			return nil, fmt.Errorf("in its canonical layout: %w", err)
		}
	}
	s := &parsed{canonical: u.canonical}
	if s.file, s.serialized, err = c.register(u); err != nil {
		return nil, err
	}
	s.types = dynamicpb.NewTypes(&c.files)

	resolved := u.resolved()
	if s.normalized, err = printFile(resolved, sortAll); err != nil {
		return nil, err
	}
	s.confluent = confluentFormsOf(src, u, resolved)
	if _, err := scan(s.normalized); err != nil || s.normalized == s.canonical {
		// Full type names can take a text past the limits.
		s.normalized = s.canonical
	}
	if err := s.identify(resolved, u.implicit); err != nil {
		return nil, err
	}
	return s, nil
}

// recoverAsError is deferred around the libraries, which panic on some input: protojson, for one, trusts that a message named
// google.protobuf.Timestamp has the fields of that type.
func recoverAsError(err *error) {
	if r := recover(); r != nil {
		*err = fmt.Errorf("the Protobuf library cannot process this schema: %v", r)
	}
}

func (s *parsed) Type() schema.Type  { return schema.Protobuf }
func (s *parsed) Canonical() string  { return s.canonical }
func (s *parsed) Normalized() string { return s.normalized }
func (s *parsed) Identity() string   { return s.identity }

// Format knows "serialized": the FileDescriptorProto in base64.
func (s *parsed) Format(name string) (string, bool) {
	if name != "serialized" {
		return "", false
	}
	return base64.StdEncoding.EncodeToString(s.serialized), true
}

func (s *parsed) HasField(name string) bool {
	for i := range s.file.Messages().Len() {
		if s.file.Messages().Get(i).Fields().ByName(protoreflect.Name(name)) != nil {
			return true
		}
	}
	return false
}
