package avro

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/table/tabledata"
)

// connectType returns the logical type that a converter of Kafka Connect has recorded in a type's attributes, and the
// node by which to read its literal values.
func connectType(n *node) (*node, tabledata.LogicalType) {
	if n.props == nil {
		return n, tabledata.LogicalType{Name: logicalRecordName(n)}
	}
	name, _ := n.props.getString("connect.name")
	parameters := n.props.get("connect.parameters")
	l := tabledata.NewLogicalType(name, func(key string) (text string) {
		if parameters.is(jsonObject) {
			text, _ = parameters.getString(key)
		}
		return text
	})
	literalType, _ := n.props.getString("connect.type")
	l.Int16 = literalType == "int16"
	if n.kind.named() {
		l.Name = logicalRecordName(n)
		return n, l
	}
	if !strings.HasPrefix(name, tabledata.ConnectTypes) {
		return n, l
	}
	// For Connect's own types the converters add Avro's. A decimal that declares no precision gets 64 there.
	l.Scale = cmp.Or(l.Scale, n.logical.scale)
	if n.logical.precision <= tabledata.MaxPrecision {
		l.Precision = cmp.Or(l.Precision, n.logical.precision)
	}
	literal := *n
	literal.logical = logicalType{}
	return &literal, l
}

func (b *columnBuilder) sourceField(f *field, t tabledata.SourceType) tabledata.SourceField {
	s := tabledata.SourceField{Name: f.name, Aliases: f.aliases, Type: t}
	if !b.connect {
		return s
	}
	s.Optional = slices.ContainsFunc(f.typ.branches, func(n *node) bool { return n.kind == kindNull })
	s.Required = !s.Optional
	if d := f.defaultValue; d != nil && !d.is(jsonNull) {
		s.Default, s.HasDefault = d.text, true
	}
	return s
}

// logicalRecordName returns the name of one of Debezium's own records. Those of keys and rows are named after their table.
func logicalRecordName(n *node) string {
	if strings.HasPrefix(n.fullName, "io.debezium.") {
		return n.fullName
	}
	return ""
}

// encodingOf describes how a value is written, apart from its fields or items.
func encodingOf(n *node) string {
	switch n.kind {
	case kindInt, kindLong:
		return "varint " + n.logical.name
	case kindEnum:
		return fmt.Sprint(n.kind, n.symbols)
	case kindUnion:
		var text strings.Builder
		text.WriteString(" union")
		for _, branch := range n.branches {
			text.WriteString(" " + encodingOf(branch))
		}
		return text.String()
	}
	return string(n.kind)
}
