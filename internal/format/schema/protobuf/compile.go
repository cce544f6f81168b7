package protobuf

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile/linker"
	"github.com/bufbuild/protocompile/options"
	"github.com/bufbuild/protocompile/parser"
	"github.com/bufbuild/protocompile/reporter"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"

	"millrace/internal/system/textfile"
)

// unit is one compiled file.
type unit struct {
	canonical string
	// written holds the imports as the text has them. Those of linked are the ones that were found.
	written importList
	linked  linker.Result
	// implicit has the full names of the map entries that map fields declare.
	implicit nameSet
}

// compile compiles a text or a descriptor. The first earlier references precede it in the source.
func (c *compiler) compile(name, text string, earlier int) (*unit, error) {
	if err := checkSize(text); err != nil {
		return nil, err
	}
	text = strings.ReplaceAll(textfile.Normalize(text), "\r", "\n") // a lone CR must end a // comment too
	if isBase64(text) {
		return c.compileDescriptor(name, text, earlier)
	}
	return c.compileText(name, text, earlier, false)
}

// compileText parses and links a text. A trial leaves no symbols behind, so that the file can be compiled again.
func (c *compiler) compileText(name, text string, earlier int, trial bool) (*unit, error) {
	input, err := scan(text)
	if err != nil {
		return nil, err
	}
	var d diagnosis
	tree, err := parser.Parse(name, bytes.NewReader(input), d.handler())
	if err = d.explain(err); err != nil {
		return nil, err
	}
	result, err := parser.ResultFromAST(tree, true, d.handler())
	if err = d.explain(err); err != nil {
		return nil, err
	}
	file := result.FileDescriptorProto()
	layOutAggregates(result)
	u := &unit{written: importsOf(file), implicit: mapEntries(file)}

	// Linking rewrites names and options in place, so the canonical text is printed first.
	syntax := file.Syntax
	if tree.Syntax != nil && syntax == nil {
		file.Syntax = new("proto2")
	}
	if u.canonical, err = printFile(file, sortNothing); err != nil {
		return nil, err
	}
	file.Syntax = syntax

	deps, missing, err := c.resolveImports(file, earlier)
	if err != nil {
		return nil, err
	}
	d.missing = missing
	symbols := &c.symbols
	if trial {
		symbols = &linker.Symbols{}
	}
	u.linked, err = linker.Link(result, deps, symbols, d.handler())
	if err = d.explain(err); err != nil {
		return nil, err
	}
	if c.qualifies {
		qualifyOptionExtensions(result, u.linked)
	}
	_, err = options.InterpretOptionsLenient(u.linked)
	return u, d.explain(err)
}

// register builds the descriptors of a unit with the checks of the Protobuf runtime, and returns them with its serialized form.
// They hold no pointer into the syntax tree.
func (c *compiler) register(u *unit) (protoreflect.FileDescriptor, []byte, error) {
	file := proto.CloneOf(u.linked.FileDescriptorProto())
	moveLast(file, u.implicit)
	// Some clients refuse a descriptor with options that they cannot interpret.
	visit(file.ProtoReflect(), func(m protoreflect.Message) {
		if _, ok := m.Interface().(optionsMessage); ok {
			m.Clear(m.Descriptor().Fields().ByName("uninterpreted_option"))
		}
	})
	serialized, err := proto.MarshalOptions{Deterministic: true, AllowPartial: true}.Marshal(file)
	if err != nil {
		return nil, nil, libraryError(err)
	}
	if err := (proto.UnmarshalOptions{AllowPartial: true}).Unmarshal(serialized, file); err != nil {
		return nil, nil, libraryError(err)
	}
	descriptor, err := protodesc.NewFile(file, &c.files)
	if err == nil {
		err = c.files.RegisterFile(descriptor)
	}
	return descriptor, serialized, libraryError(err)
}

// resolved returns the linked file with the imports as they were written, and with the syntax that an absent one stands for.
func (u *unit) resolved() *descriptorpb.FileDescriptorProto {
	file := proto.CloneOf(u.linked.FileDescriptorProto())
	u.written.assignTo(file)
	if file.GetSyntax() == "" {
		file.Syntax = new("proto2")
	}
	return file
}

// visit calls f for m and for every message in it, leaving out extensions.
func visit(m protoreflect.Message, f func(protoreflect.Message)) {
	f(m)
	m.Range(func(field protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		switch {
		case field.Message() == nil, field.IsExtension():
		case field.IsList():
			for i := range v.List().Len() {
				visit(v.List().Get(i).Message(), f)
			}
		default:
			visit(v.Message(), f)
		}
		return true
	})
}

// diagnosis selects and words the errors of protocompile.
type diagnosis struct {
	missing []string // imports that were not found
}

// handler stops at the first error that is not tolerated.
func (d *diagnosis) handler() *reporter.Handler {
	return reporter.NewHandler(reporter.NewReporter(func(err reporter.ErrorWithPos) error {
		if tolerated(err.Unwrap().Error()) {
			return nil
		}
		return err
	}, nil))
}

// tolerated selects the errors that other registries overlook. The library has no error types, so its messages tell them apart.
func tolerated(message string) bool {
	// A message may quote any string of the schema. Only the library's own words count.
	if first, last := strings.IndexByte(message, '"'), strings.LastIndexByte(message, '"'); first >= 0 {
		message = message[:first] + message[last+1:]
	}
	return slices.ContainsFunc([]string{
		"unknown extension ",
		"map_entry option should not be set explicitly",
		"proto2 requires explicit 'optional' label",
		"extend sections must define at least one extension",
		" was already imported at ",
	}, func(words string) bool { return strings.Contains(message, words) })
}

func (d *diagnosis) explain(err error) error {
	if err == nil || errors.Is(err, reporter.ErrInvalidSource) { // the latter: every error was tolerated
		return nil
	}
	positioned, ok := errors.AsType[reporter.ErrorWithPos](err)
	if !ok {
		return err
	}
	message := strings.Replace(positioned.Unwrap().Error(), "$end", "end of file", 1)
	if _, rest, ok := strings.Cut(message, ": unknown type "); ok {
		name, hint, _ := strings.Cut(rest, ";")
		message = fmt.Sprintf("type %q is not defined", name)
		if hint != "" {
			message += ";" + hint
		}
	}
	if len(d.missing) > 0 && (strings.Contains(message, "not defined") || strings.Contains(message, "unknown ")) {
		message += fmt.Sprintf("; the import %q is not among the schema's references", d.missing[0])
	}
	at := positioned.GetPosition()
	message = strings.Replace(message, " at "+at.Filename+":", " at ", 1) // a second position in the same file
	if at.Line == 0 {
		return errors.New(shorten(message))
	}
	return errorAt(at.Line, at.Col, message)
}

// libraryError removes the prefix of the Protobuf runtime's errors, which varies between builds on purpose.
func libraryError(err error) error {
	if err == nil {
		return nil
	}
	return errors.New(shorten(strings.TrimSpace(strings.TrimPrefix(err.Error(), "proto:"))))
}
