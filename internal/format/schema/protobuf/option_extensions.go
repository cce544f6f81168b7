package protobuf

import (
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/parser"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// Confluent's normalization turns `option (a).(b.c) = 1` into `option (a) = { b.c: 1 }`. The extension loses its brackets, and
// keeps a name that was relative to the option's position. The scanner restores the brackets of a dotted name, so that the text
// parses. The functions here find the extension, so that confluentForms can compare both forms.

// maxNamesakes limits the extensions that are compared with one name.
const maxNamesakes = 16

// extensionKey is an extended message, and the last component of an extension's name.
type extensionKey struct {
	extended protoreflect.FullName
	name     protoreflect.Name
}

type extensionFinder struct {
	file linker.Result
	// byName is built at its first use.
	byName map[extensionKey][]protoreflect.FieldDescriptor
}

// qualifyOptionExtensions gives such extensions their full names in the syntax tree, from which options are interpreted.
func qualifyOptionExtensions(parsed parser.Result, linked linker.Result) {
	f, resolver := extensionFinder{file: linked}, linker.ResolverFromFile(linked)
	visit(linked.FileDescriptorProto().ProtoReflect(), func(m protoreflect.Message) {
		u, ok := m.Interface().(*descriptorpb.UninterpretedOption)
		if !ok || u.AggregateValue == nil || len(u.Name) != 1 {
			return
		}
		name := protoreflect.FullName(strings.TrimPrefix(u.Name[0].GetNamePart(), "."))
		if option, err := resolver.FindExtensionByName(name); err == nil {
			f.qualify(parsed.OptionNode(u).GetValue(), option.TypeDescriptor().Message())
		}
	})
}

func (f *extensionFinder) qualify(value ast.ValueNode, of protoreflect.MessageDescriptor) {
	if of == nil {
		return
	}
	switch v := value.Value().(type) {
	case []ast.ValueNode:
		for _, element := range v {
			f.qualify(element, of)
		}
	case []*ast.MessageFieldNode:
		for _, item := range v {
			if field := f.field(item.Name, of); field != nil {
				f.qualify(item.Val, field.Message())
			}
		}
	}
}

// field returns the field or extension with a name, or nil. It rewrites the name of an extension that the linker has not found.
func (f *extensionFinder) field(key *ast.FieldReferenceNode, of protoreflect.MessageDescriptor) protoreflect.FieldDescriptor {
	name := string(key.Name.AsIdentifier())
	if field := of.Fields().ByTextName(name); field != nil && key.Open == nil {
		return field
	}
	if key.IsAnyTypeReference() || of.ExtensionRanges().Len() == 0 {
		return nil
	}
	if linked := f.file.ResolveMessageLiteralExtensionName(key.Name); linked != "" {
		return f.find(of, linked)
	}
	extension := f.find(of, name)
	if extension != nil {
		key.Open, key.Close = ast.NewRuneNode('[', key.Start()), ast.NewRuneNode(']', key.End())
		key.Name = ast.NewIdentNode(string(extension.FullName()), key.Name.Start())
	}
	return extension
}

// find returns the only extension of a message whose full name ends with a name, or nil.
func (f *extensionFinder) find(of protoreflect.MessageDescriptor, name string) protoreflect.FieldDescriptor {
	if f.byName == nil {
		f.byName = map[extensionKey][]protoreflect.FieldDescriptor{}
		f.index(f.file)
		for i := range f.file.Imports().Len() {
			f.index(f.file.Imports().Get(i))
		}
	}
	namesakes := f.byName[extensionKey{of.FullName(), protoreflect.FullName(name).Name()}]
	if len(namesakes) > maxNamesakes {
		return nil
	}
	suffix := "." + strings.TrimPrefix(name, ".")
	namesakes = slices.DeleteFunc(slices.Clone(namesakes), func(e protoreflect.FieldDescriptor) bool {
		return !strings.HasSuffix("."+string(e.FullName()), suffix)
	})
	if len(namesakes) != 1 {
		return nil
	}
	return namesakes[0]
}

// extensionScope is a file or a message.
type extensionScope interface {
	Extensions() protoreflect.ExtensionDescriptors
	Messages() protoreflect.MessageDescriptors
}

func (f *extensionFinder) index(scope extensionScope) {
	for i := range scope.Extensions().Len() {
		extension := scope.Extensions().Get(i)
		key := extensionKey{extension.ContainingMessage().FullName(), extension.Name()}
		f.byName[key] = append(f.byName[key], extension)
	}
	for i := range scope.Messages().Len() {
		f.index(scope.Messages().Get(i))
	}
}
