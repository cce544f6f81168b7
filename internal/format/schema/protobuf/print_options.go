package protobuf

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/bufbuild/protocompile/ast"
	"github.com/bufbuild/protocompile/parser"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/descriptorpb"
)

// optionsMessage is FileOptions, FieldOptions, or another of their kind.
type optionsMessage interface {
	proto.Message
	GetUninterpretedOption() []*descriptorpb.UninterpretedOption
}

// option is an option, a field of an option's value, or an element of a list, which has no name.
type option struct {
	name  string
	text  string   // the value, if it is printed already
	items []option // otherwise the fields of a message, or the elements of a list
	list  bool
}

func (p *printer) optionStatements(m optionsMessage) {
	options := p.optionList(m)
	p.section(len(options) > 0)
	p.optionLines(options)
}

func (p *printer) optionLines(options []option) {
	for _, o := range options {
		p.write("option ", o.name, " = ")
		p.value(o)
		p.line(";")
	}
}

func (p *printer) compactOptions(options []option) {
	if len(options) == 0 {
		return
	}
	p.write(" [")
	if len(options) == 1 {
		p.write(options[0].name, " = ")
		p.value(options[0])
	} else {
		p.items(options, " = ")
	}
	p.write("]")
}

func (p *printer) value(o option) {
	if o.text != "" {
		p.write(o.text)
		return
	}
	open, end := "{", "}"
	if o.list {
		open, end = "[", "]"
	}
	p.write(open)
	p.items(o.items, ": ")
	p.write(end)
}

func (p *printer) items(items []option, assign string) {
	p.section(len(items) > 0)
	p.depth++
	for i, item := range items {
		if item.name != "" {
			p.write(item.name, assign)
		}
		p.value(item)
		if i < len(items)-1 {
			p.write(",")
		}
		p.line()
	}
	p.depth--
}

// optionList returns the interpreted options of an element, and then those that are still as the parser read them.
func (p *printer) optionList(m optionsMessage) []option {
	if !m.ProtoReflect().IsValid() {
		return nil
	}
	var options []option
	for _, o := range messageItems(m.ProtoReflect(), "(.%s)") {
		if !o.list {
			options = append(options, o)
			continue
		}
		for _, element := range o.items {
			element.name = o.name
			options = append(options, element)
		}
	}
	for _, o := range m.GetUninterpretedOption() {
		options = append(options, uninterpreted(o))
	}
	if p.sorting != sortNothing {
		slices.SortStableFunc(options, func(a, b option) int { return cmp.Compare(a.name, b.name) })
	}
	return options
}

// fieldOptions adds default and json_name, which a descriptor keeps outside the options. Some generators fill in json_name for
// every field, so it is printed only where it differs from the derived name.
func (p *printer) fieldOptions(f *fieldProto) []option {
	options := p.optionList(f.Options)
	if f.DefaultValue != nil {
		text := f.GetDefaultValue()
		switch f.GetType() {
		case descriptorpb.FieldDescriptorProto_TYPE_STRING:
			text = quote(text)
		case descriptorpb.FieldDescriptorProto_TYPE_BYTES:
			text = `"` + text + `"` // escaped already
		}
		options = append(options, option{name: "default", text: text})
	}
	if f.GetJsonName() != "" && f.GetJsonName() != jsonName(f.GetName()) && f.Extendee == nil {
		options = append(options, option{name: "json_name", text: quote(f.GetJsonName())})
	}
	return options
}

func jsonName(field string) string {
	parts := strings.Split(field, "_")
	for i, part := range parts {
		if i > 0 && part != "" {
			parts[i] = strings.ToUpper(part[:1]) + part[1:]
		}
	}
	return strings.Join(parts, "")
}

// messageItems lists the fields of a message by number. The format says how to write the name of an extension.
func messageItems(m protoreflect.Message, extensionFormat string) []option {
	var fields []protoreflect.FieldDescriptor
	m.Range(func(f protoreflect.FieldDescriptor, _ protoreflect.Value) bool {
		if f.Message() == nil || f.Message().FullName() != "google.protobuf.UninterpretedOption" {
			fields = append(fields, f)
		}
		return true
	})
	slices.SortFunc(fields, func(a, b protoreflect.FieldDescriptor) int { return cmp.Compare(a.Number(), b.Number()) })
	var items []option
	for _, f := range fields {
		item := fieldValue(f, m.Get(f))
		item.name = f.TextName()
		if f.IsExtension() {
			item.name = fmt.Sprintf(extensionFormat, f.FullName())
		}
		items = append(items, item)
	}
	return items
}

func fieldValue(f protoreflect.FieldDescriptor, v protoreflect.Value) option {
	o := option{list: true}
	switch {
	case f.IsList():
		for i := range v.List().Len() {
			o.items = append(o.items, singleValue(f, v.List().Get(i)))
		}
	case f.IsMap():
		v.Map().Range(func(k protoreflect.MapKey, v protoreflect.Value) bool {
			key, value := singleValue(f.MapKey(), k.Value()), singleValue(f.MapValue(), v)
			key.name, value.name = "key", "value"
			o.items = append(o.items, option{items: []option{key, value}})
			return true
		})
		slices.SortFunc(o.items, func(a, b option) int { return cmp.Compare(a.items[0].text, b.items[0].text) })
	default:
		return singleValue(f, v)
	}
	return o
}

func singleValue(f protoreflect.FieldDescriptor, v protoreflect.Value) option {
	if f.Message() != nil {
		return option{items: messageItems(v.Message(), "[%s]")}
	}
	if f.Enum() != nil {
		if value := f.Enum().Values().ByNumber(v.Enum()); value != nil {
			return option{text: string(value.Name())}
		}
	}
	return option{text: scalarText(v.Interface())}
}

func uninterpreted(u *descriptorpb.UninterpretedOption) option {
	var parts []string
	for _, part := range u.Name {
		if part.GetIsExtension() {
			parts = append(parts, "("+part.GetNamePart()+")")
		} else {
			parts = append(parts, part.GetNamePart())
		}
	}
	o := option{name: strings.Join(parts, ".")}
	switch {
	case u.IdentifierValue != nil:
		o.text = u.GetIdentifierValue()
	case u.PositiveIntValue != nil:
		o.text = scalarText(u.GetPositiveIntValue())
	case u.NegativeIntValue != nil:
		o.text = scalarText(u.GetNegativeIntValue())
	case u.DoubleValue != nil:
		o.text = scalarText(u.GetDoubleValue())
	case u.AggregateValue != nil:
		o.text = "{" + u.GetAggregateValue() + "}"
	default:
		o.text = scalarText(u.StringValue)
	}
	return o
}

// layOutAggregates replaces the token list that the parser keeps of an option's message value by its canonical layout. The
// library interprets the syntax tree, not this text.
func layOutAggregates(result parser.Result) {
	visit(result.FileDescriptorProto().ProtoReflect(), func(m protoreflect.Message) {
		if u, ok := m.Interface().(*descriptorpb.UninterpretedOption); ok && u.AggregateValue != nil {
			var p printer
			p.items(literalValue(result.OptionNode(u).GetValue()).items, ": ")
			u.AggregateValue = new(p.out.String())
		}
	})
}

func literalValue(node ast.ValueNode) (o option) {
	switch v := node.Value().(type) {
	case []*ast.MessageFieldNode:
		for _, f := range v {
			item := literalValue(f.Val)
			item.name = f.Name.Value()
			o.items = append(o.items, item)
		}
	case []ast.ValueNode:
		o.list = true
		for _, element := range v {
			o.items = append(o.items, literalValue(element))
		}
	default:
		o.text = scalarText(v)
	}
	return o
}

func scalarText(v any) string {
	switch v := v.(type) {
	case string:
		return quote(v)
	case []byte:
		return quote(string(v))
	case float32:
		return floatText(float64(v), 32)
	case float64:
		return floatText(v, 64)
	}
	return fmt.Sprint(v)
}

func floatText(f float64, bits int) string {
	text := strconv.FormatFloat(f, 'g', -1, bits)
	switch {
	case math.IsNaN(f), math.IsInf(f, 0):
		return strings.ToLower(strings.TrimPrefix(text, "+"))
	case !strings.ContainsAny(text, ".e"):
		return text + ".0"
	}
	return text
}

// quote writes a string literal, with octal escapes for control characters and for bytes that are not UTF-8.
func quote(s string) string {
	out := []byte{'"'}
	for len(s) > 0 {
		r, size := utf8.DecodeRuneInString(s)
		switch i := strings.IndexRune("\"\\\n\r\t", r); {
		case i >= 0:
			out = append(out, '\\', `"\nrt`[i])
		case r == utf8.RuneError, unicode.IsControl(r):
			for _, b := range []byte(s[:size]) {
				out = fmt.Appendf(out, `\%03o`, b)
			}
		default:
			out = append(out, s[:size]...)
		}
		s = s[size:]
	}
	return string(append(out, '"'))
}
