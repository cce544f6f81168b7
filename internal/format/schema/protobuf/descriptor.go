package protobuf

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"

	"millrace/internal/format/schema"
)

// maxDescriptorMessages limits the elements of a descriptor, including its options and source positions.
const maxDescriptorMessages = 10 * schema.MaxNames

// isBase64 tells a descriptor from a text: every statement of a text has a character that base64 lacks.
func isBase64(text string) bool {
	text = strings.TrimSpace(text)
	for i := range len(text) {
		if c := text[i]; !isWord(c) && c != '+' && c != '/' && c != '=' && c != '\n' {
			return false
		}
	}
	return text != "" && !strings.HasPrefix(text, "//")
}

// compileDescriptor prints a descriptor and compiles the text. Custom options are unknown fields until the extensions that define
// them are known, so a descriptor that has any is compiled twice.
func (c *compiler) compileDescriptor(name, encoded string, earlier int) (*unit, error) {
	raw, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(strings.TrimSpace(encoded), "=\n"))
	if err != nil {
		return nil, notDescriptor(err)
	}
	var extensions protoregistry.ExtensionTypeResolver = new(protoregistry.Types)
	for first := true; ; first = false {
		file, err := readDescriptor(raw, extensions)
		if err != nil {
			return nil, notDescriptor(err)
		}
		text, err := (&printer{explicitEntries: entryPrecedesMessage(file)}).file(file)
		if err != nil {
			return nil, err
		}
		trial := first && hasUnknownOptions(file)
		u, err := c.compileText(name, text, earlier, trial)
		if err != nil {
			return nil, fmt.Errorf("in the descriptor, printed as text: %w", err)
		}
		if !trial {
			return u, nil
		}
		extensions = linker.ResolverFromFile(u.linked)
	}
}

func notDescriptor(err error) error {
	return fmt.Errorf("the schema is neither the text of a .proto file nor a FileDescriptorProto in base64: %w", err)
}

func readDescriptor(raw []byte, extensions protoregistry.ExtensionTypeResolver) (*descriptorpb.FileDescriptorProto, error) {
	file := &descriptorpb.FileDescriptorProto{}
	w := walker{extensions: extensions}
	if err := w.check(file.ProtoReflect().Descriptor(), raw); err != nil {
		return nil, err
	}
	if w.messages > maxDescriptorMessages {
		return nil, fmt.Errorf("it has more than %d elements", maxDescriptorMessages)
	}
	if err := (proto.UnmarshalOptions{Resolver: extensions, AllowPartial: true}).Unmarshal(raw, file); err != nil {
		return nil, libraryError(err)
	}
	if file.Name == nil && file.Package == nil && len(file.MessageType)+len(file.EnumType)+len(file.Service)+len(file.Extension) == 0 {
		return nil, errors.New("it declares nothing")
	}
	if file.GetSyntax() == "" {
		file.Syntax = new("proto2")
	}
	file.SourceCodeInfo = nil
	return file, checkNames(file)
}

// checkNames refuses names that would be printed as something else than one name.
func checkNames(file *descriptorpb.FileDescriptorProto) (err error) {
	check := func(name string, valid bool) {
		if !valid && err == nil {
			err = errors.New(shorten(fmt.Sprintf("%q is not a valid name", name)))
		}
	}
	checkFull := func(name string) {
		check(name, name == "" || protoreflect.FullName(strings.TrimPrefix(name, ".")).IsValid())
	}
	visit(file.ProtoReflect(), func(m protoreflect.Message) {
		switch m := m.Interface().(type) {
		case *descriptorpb.FileDescriptorProto:
			checkFull(m.GetPackage())
			return
		case *descriptorpb.FieldDescriptorProto:
			checkFull(m.GetTypeName())
			checkFull(m.GetExtendee())
		case *descriptorpb.MethodDescriptorProto:
			checkFull(m.GetInputType())
			checkFull(m.GetOutputType())
		}
		if named, ok := m.Interface().(interface{ GetName() string }); ok {
			check(named.GetName(), protoreflect.Name(named.GetName()).IsValid())
		}
	})
	return err
}

func hasUnknownOptions(file *descriptorpb.FileDescriptorProto) (found bool) {
	visit(file.ProtoReflect(), func(m protoreflect.Message) {
		if _, ok := m.Interface().(optionsMessage); ok && len(m.GetUnknown()) > 0 {
			found = true
		}
	})
	return found
}
