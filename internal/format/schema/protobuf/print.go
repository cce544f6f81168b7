package protobuf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"google.golang.org/protobuf/types/descriptorpb"

	"millrace/internal/format/schema"
)

// maxPrinted limits a printed text. Indentation and full names can make it much longer than its source.
const maxPrinted = 16 * schema.MaxBytes

type sorting int

const (
	sortNothing sorting = iota
	sortOptions
	sortAll // options, imports, fields, enum values and reserved entries
)

// printer prints a FileDescriptorProto, linked or not, that need not be valid.
type printer struct {
	out     strings.Builder
	depth   int
	midLine bool
	syntax  string
	sorting sorting
	// explicitEntries prints map entries as messages, which keeps the indexes that a descriptor gives the other messages.
	explicitEntries bool
	// sortEnums orders all values of an enum by number and name.
	sortEnums bool
}

func printFile(file *descriptorpb.FileDescriptorProto, s sorting) (string, error) {
	return (&printer{sorting: s}).file(file)
}

func (p *printer) file(file *descriptorpb.FileDescriptorProto) (string, error) {
	p.syntax = cmp.Or(file.GetSyntax(), "proto2")
	switch {
	case p.syntax == "editions":
		p.line("edition = ", quote(strings.TrimPrefix(file.GetEdition().String(), "EDITION_")), ";")
	case file.GetSyntax() != "":
		p.line("syntax = ", quote(p.syntax), ";")
	}
	scope := ""
	if file.GetPackage() != "" {
		p.line("package ", file.GetPackage(), ";")
		scope = "." + file.GetPackage()
	}
	p.imports(importsOf(file))
	p.optionStatements(file.Options)
	types := newNestedTypes(p, scope, file.MessageType, nil, file.Extension)
	types.printRest(file.EnumType)
	types.printExtensions()
	p.section(len(file.Service) > 0)
	for _, service := range file.Service {
		p.service(service)
	}
	if p.full() {
		return "", fmt.Errorf("%w: more than %d bytes in its canonical layout", schema.ErrTooLarge, maxPrinted)
	}
	return strings.TrimPrefix(p.out.String(), "\n"), nil
}

func (p *printer) full() bool { return p.out.Len() > maxPrinted }

// write indents every line that it begins.
func (p *printer) write(parts ...string) {
	for _, part := range parts {
		for line := range strings.Lines(part) {
			if p.full() {
				return
			}
			if !p.midLine && line != "\n" {
				p.out.WriteString(strings.Repeat("  ", p.depth))
			}
			p.out.WriteString(line)
			p.midLine = !strings.HasSuffix(line, "\n")
		}
	}
}

func (p *printer) line(parts ...string) {
	p.write(parts...)
	p.write("\n")
}

// section begins a group of statements if there are any: after an opening brace with a line break, otherwise with an empty line.
func (p *printer) section(nonEmpty bool) {
	if nonEmpty {
		p.write("\n")
	}
}

// block prints a body in braces. The body begins with a section, so an empty one is "{}".
func (p *printer) block(body func()) {
	p.write(" {")
	p.depth++
	body()
	p.depth--
	p.line("}")
}

// sorted returns the list in the order of compare if everything is to be sorted.
func sorted[T any](p *printer, list []T, compare func(a, b T) int) []T {
	if p.sorting != sortAll {
		return list
	}
	return slices.SortedStableFunc(slices.Values(list), compare)
}

func byNumber[T interface{ GetNumber() int32 }](a, b T) int {
	return cmp.Compare(a.GetNumber(), b.GetNumber())
}

func (p *printer) imports(list importList) {
	list = sorted(p, list, func(a, b importStatement) int { return cmp.Compare(a.path, b.path) })
	p.section(len(list) > 0)
	printed := map[string]bool{}
	for _, modifier := range []string{"", "public", "weak"} {
		for _, imp := range list {
			if imp.modifier == modifier && !printed[imp.path] {
				printed[imp.path] = true
				p.line(strings.TrimSpace("import "+modifier), " ", quote(imp.path), ";")
			}
		}
	}
}

func (p *printer) enum(e *descriptorpb.EnumDescriptorProto) {
	p.write("enum ", e.GetName())
	p.block(func() {
		var ranges []numberRange
		for _, r := range e.ReservedRange {
			ranges = append(ranges, numberRange{r.GetStart(), r.GetEnd()})
		}
		p.reserved(ranges, math.MaxInt32, e.ReservedName)
		options := p.optionList(e.Options)
		p.section(len(options)+len(e.Value) > 0)
		p.optionLines(options)
		for _, v := range p.enumValues(e.Value) {
			p.write(v.GetName(), " = ", number(v.GetNumber()))
			p.compactOptions(p.optionList(v.Options))
			p.line(";")
		}
	})
}

func (p *printer) enumValues(values []*descriptorpb.EnumValueDescriptorProto) []*descriptorpb.EnumValueDescriptorProto {
	if p.sortEnums {
		return sorted(p, values, func(a, b *descriptorpb.EnumValueDescriptorProto) int {
			return cmp.Or(byNumber(a, b), cmp.Compare(a.GetName(), b.GetName()))
		})
	}
	// The first value is the default, and stays first.
	first := min(1, len(values))
	return slices.Concat(values[:first], sorted(p, values[first:], byNumber))
}

// numberRange includes both ends.
type numberRange struct{ first, last int32 }

func (r numberRange) text(highest int32) string {
	switch r.last {
	case r.first:
		return number(r.first)
	case highest:
		return number(r.first) + " to max"
	}
	return number(r.first) + " to " + number(r.last)
}

func number(n int32) string { return strconv.Itoa(int(n)) }

func (p *printer) reserved(ranges []numberRange, highest int32, names []string) {
	var numbers, quoted []string
	for _, r := range sorted(p, ranges, func(a, b numberRange) int { return cmp.Compare(a.first, b.first) }) {
		numbers = append(numbers, r.text(highest))
	}
	for _, name := range sorted(p, names, cmp.Compare) {
		if p.syntax != "editions" {
			name = quote(name)
		}
		quoted = append(quoted, name)
	}
	p.section(len(numbers)+len(quoted) > 0)
	for _, list := range [][]string{numbers, quoted} {
		if len(list) > 0 {
			p.line("reserved ", strings.Join(list, ", "), ";")
		}
	}
}

func (p *printer) service(s *descriptorpb.ServiceDescriptorProto) {
	argument := func(stream bool, name string) string {
		if stream {
			name = "stream " + name
		}
		return "(" + name + ")"
	}
	p.write("service ", s.GetName())
	p.block(func() {
		p.optionStatements(s.Options)
		p.section(len(s.Method) > 0)
		for _, m := range s.Method {
			p.write("rpc ", m.GetName(), " ", argument(m.GetClientStreaming(), m.GetInputType()))
			p.write(" returns ", argument(m.GetServerStreaming(), m.GetOutputType()))
			if len(p.optionList(m.Options)) == 0 {
				p.line(";")
			} else {
				p.block(func() { p.optionStatements(m.Options) })
			}
		}
	})
}
