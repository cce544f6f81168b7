package protobuf

import (
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/types/descriptorpb"
)

type (
	messageProto = descriptorpb.DescriptorProto
	fieldProto   = descriptorpb.FieldDescriptorProto
)

// nestedTypes prints the fields and messages of a scope so that the messages keep their indexes. A map or group field declares a
// message where it stands, so the messages before that one are printed before the field.
type nestedTypes struct {
	p          *printer
	scope      string // the full name, with a leading dot
	messages   []*messageProto
	extensions []*fieldProto
	declares   map[*fieldProto]int // index in messages
	declaredBy map[int]*fieldProto
	next       int // the first message that has not been passed
}

func newNestedTypes(p *printer, scope string, messages []*messageProto, fields, extensions []*fieldProto) *nestedTypes {
	n := &nestedTypes{p: p, scope: scope, messages: messages, extensions: extensions}
	if len(messages) == 0 {
		return n
	}
	n.declares, n.declaredBy = map[*fieldProto]int{}, map[int]*fieldProto{}
	byName := map[string]int{}
	for i, m := range messages {
		byName[m.GetName()] = i
	}
	for _, f := range slices.Concat(fields, extensions) {
		typeName := strings.TrimPrefix(f.GetTypeName(), ".")
		name := typeName[strings.LastIndexByte(typeName, '.')+1:]
		i, ok := byName[name]
		if !ok || n.declaredBy[i] != nil || !strings.HasSuffix(scope+"."+name, "."+typeName) {
			continue
		}
		isMap := messages[i].GetOptions().GetMapEntry() && len(messages[i].Field) == 2 &&
			f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED
		if (isMap && !p.explicitEntries) || p.isGroup(f) {
			n.declares[f], n.declaredBy[i] = i, f
		}
	}
	return n
}

func (p *printer) isGroup(f *fieldProto) bool {
	return f.GetType() == descriptorpb.FieldDescriptorProto_TYPE_GROUP && p.syntax == "proto2"
}

// printBefore prints the messages that precede those which the fields declare.
func (n *nestedTypes) printBefore(fields ...*fieldProto) {
	for _, f := range fields {
		if i, ok := n.declares[f]; ok {
			n.printUpTo(i)
		}
	}
}

func (n *nestedTypes) printUpTo(end int) {
	for ; n.next < end; n.next++ {
		switch f := n.declaredBy[n.next]; {
		case f == nil:
			n.p.write("message ", n.messages[n.next].GetName())
			n.p.messageBody(n.scope, n.messages[n.next])
		case f.Extendee != nil:
			n.extend([]*fieldProto{f})
		}
	}
}

func (n *nestedTypes) printRest(enums []*descriptorpb.EnumDescriptorProto) {
	remains := len(enums) > 0
	for i := n.next; i < len(n.messages); i++ {
		remains = remains || n.declaredBy[i] == nil || n.declaredBy[i].Extendee != nil
	}
	n.p.section(remains)
	n.printUpTo(len(n.messages))
	for _, e := range enums {
		n.p.enum(e)
	}
}

// printExtensions prints the extensions that are not groups, with one block for neighbours that extend the same message.
func (n *nestedTypes) printExtensions() {
	rest := slices.DeleteFunc(slices.Clone(n.extensions), n.declaresMessage)
	n.p.section(len(rest) > 0)
	for len(rest) > 0 {
		end := 1
		for end < len(rest) && rest[end].GetExtendee() == rest[0].GetExtendee() {
			end++
		}
		n.extend(rest[:end])
		rest = rest[end:]
	}
}

func (n *nestedTypes) declaresMessage(f *fieldProto) bool {
	_, ok := n.declares[f]
	return ok
}

func (n *nestedTypes) extend(fields []*fieldProto) {
	n.p.write("extend ", fields[0].GetExtendee())
	n.p.block(func() {
		n.p.section(true)
		for _, f := range fields {
			n.field(f, n.p.label(f))
		}
	})
}

func (p *printer) messageBody(scope string, m *messageProto) {
	const highest = int32(protowire.MaxValidNumber)
	p.block(func() {
		var ranges []numberRange
		for _, r := range m.ReservedRange {
			ranges = append(ranges, numberRange{r.GetStart(), r.GetEnd() - 1})
		}
		p.reserved(ranges, highest, m.ReservedName)
		p.optionStatements(m.Options)
		n := newNestedTypes(p, scope+"."+m.GetName(), m.NestedType, m.Field, m.Extension)
		n.printFields(m)
		p.section(len(m.ExtensionRange) > 0)
		for _, r := range m.ExtensionRange {
			p.write("extensions ", numberRange{r.GetStart(), r.GetEnd() - 1}.text(highest))
			p.compactOptions(p.optionList(r.Options))
			p.line(";")
		}
		n.printRest(m.EnumType)
		n.printExtensions()
	})
}

// printFields prints the plain fields and then the oneofs. A oneof with a group stays in its place among the fields.
func (n *nestedTypes) printFields(m *messageProto) {
	fields := m.Field
	declaring := slices.DeleteFunc(slices.Clone(fields), func(f *fieldProto) bool { return !n.declaresMessage(f) })
	if slices.IsSortedFunc(declaring, byNumber) && !slices.ContainsFunc(declaring, n.p.isGroup) {
		fields = sorted(n.p, fields, byNumber)
	}
	oneofOf := func(f *fieldProto) int {
		if i := int(f.GetOneofIndex()); f.OneofIndex != nil && !f.GetProto3Optional() && i >= 0 && i < len(m.OneofDecl) {
			return i
		}
		return -1
	}
	members := make([][]*fieldProto, len(m.OneofDecl))
	inPlace := make([]bool, len(m.OneofDecl))
	anyInPlace := false
	for _, f := range fields {
		i := oneofOf(f)
		if i >= 0 {
			members[i] = append(members[i], f)
			inPlace[i] = inPlace[i] || n.declaresMessage(f)
		}
		anyInPlace = anyInPlace || i < 0 || inPlace[i]
	}

	n.p.section(anyInPlace)
	var later []int
	for _, f := range fields {
		switch i := oneofOf(f); {
		case i < 0:
			n.printBefore(f)
			n.field(f, n.p.label(f))
		case f != members[i][0]:
		case inPlace[i]:
			n.printBefore(members[i]...)
			n.oneof(m.OneofDecl[i], members[i])
		default:
			later = append(later, i)
		}
	}
	n.p.section(len(later) > 0)
	for _, i := range later {
		n.oneof(m.OneofDecl[i], members[i])
	}
}

func (n *nestedTypes) oneof(o *descriptorpb.OneofDescriptorProto, fields []*fieldProto) {
	n.p.write("oneof ", o.GetName())
	n.p.block(func() {
		n.p.optionStatements(o.Options)
		n.p.section(true)
		for _, f := range fields {
			n.field(f, "")
		}
	})
}

func (n *nestedTypes) field(f *fieldProto, label string) {
	p := n.p
	i, declares := n.declares[f]
	switch {
	case !declares:
		p.write(label, typeText(f), " ", f.GetName())
	case p.isGroup(f):
		p.write(label, "group ", n.messages[i].GetName())
	default:
		entry := slices.SortedFunc(slices.Values(n.messages[i].Field), byNumber)
		p.write("map<", typeText(entry[0]), ", ", typeText(entry[1]), "> ", f.GetName())
	}
	p.write(" = ", number(f.GetNumber()))
	p.compactOptions(p.fieldOptions(f))
	if declares && p.isGroup(f) {
		p.messageBody(n.scope, n.messages[i])
	} else {
		p.line(";")
	}
}

func (p *printer) label(f *fieldProto) string {
	switch {
	case f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REPEATED:
		return "repeated "
	case f.GetLabel() == descriptorpb.FieldDescriptorProto_LABEL_REQUIRED:
		return "required "
	case p.syntax == "proto2", f.GetProto3Optional():
		return "optional "
	}
	return ""
}

func typeText(f *fieldProto) string {
	if f.GetTypeName() != "" || f.Type == nil {
		return f.GetTypeName()
	}
	return strings.ToLower(strings.TrimPrefix(f.GetType().String(), "TYPE_"))
}
