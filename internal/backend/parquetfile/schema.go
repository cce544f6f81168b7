package parquetfile

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"unicode"

	"github.com/parquet-go/parquet-go"

	"millrace/internal/table/iceberg"
)

const (
	// maxDepth keeps definition levels, up to two for each level of nesting, within a byte.
	maxDepth = 100
	// maxRowValues limits the primitive values of a row. A null struct counts once for each of its columns.
	maxRowValues = 4 << 20
)

// group is a Parquet group with ordered fields. parquet.Group sorts them by name.
type group struct {
	parquet.Group
	fields []parquet.Field
}

func (g group) Fields() []parquet.Field { return g.fields }

// leafEncoder builds a Parquet schema. It is called with each column in order, to choose its encoding.
type leafEncoder func(parquet.Node) parquet.Node

func plainLeaf(node parquet.Node) parquet.Node { return parquet.Encoded(node, &parquet.Plain) }

func (leaf leafEncoder) groupNode(fields []iceberg.Field, depth int) (parquet.Node, error) {
	if len(fields) == 0 {
		return nil, errors.New("a struct without fields cannot be stored in Parquet")
	}
	g := group{Group: parquet.Group{}}
	for _, f := range fields {
		node, err := leaf.fieldNode(f, depth)
		if err != nil {
			return nil, err
		}
		name := columnName(f.Name)
		for name == "" || g.Group[name] != nil {
			name = fmt.Sprintf("%s_%d", name, f.ID)
		}
		g.Group[name] = node
		g.fields = append(g.fields, parquet.Group{name: node}.Fields()[0])
	}
	return g, nil
}

// columnName escapes punctuation as other Iceberg writers do: some readers treat a dot as a path separator.
func columnName(name string) string {
	var b strings.Builder
	for i, r := range name {
		switch {
		case r == '_' || unicode.IsLetter(r) || (i > 0 && unicode.IsDigit(r)):
			b.WriteRune(r)
		case unicode.IsDigit(r):
			fmt.Fprintf(&b, "_%c", r)
		default:
			fmt.Fprintf(&b, "_x%X", r)
		}
	}
	return b.String()
}

func (leaf leafEncoder) fieldNode(f iceberg.Field, depth int) (parquet.Node, error) {
	node, err := leaf.typeNode(f.Type, depth+1)
	if err != nil {
		return nil, fmt.Errorf("field %q: %w", f.Name, err)
	}
	if !f.Required {
		node = parquet.Optional(node)
	}
	return parquet.FieldID(node, f.ID), nil
}

func (leaf leafEncoder) typeNode(t iceberg.Type, depth int) (parquet.Node, error) {
	switch {
	case depth > maxDepth:
		return nil, fmt.Errorf("nested more than %d levels deep", maxDepth)
	case t.Kind == iceberg.Struct:
		return leaf.groupNode(t.Fields, depth)
	case t.Kind == iceberg.List && len(t.Fields) == 1:
		element, err := leaf.fieldNode(t.Fields[0], depth)
		if err != nil {
			return nil, err
		}
		return parquet.List(element), nil
	case t.Kind == iceberg.Map && len(t.Fields) == 2 && t.Fields[0].Required:
		key, err := leaf.fieldNode(t.Fields[0], depth)
		if err != nil {
			return nil, err
		}
		value, err := leaf.fieldNode(t.Fields[1], depth)
		if err != nil {
			return nil, err
		}
		return parquet.Map(key, value), nil
	}
	node := primitiveNode(t)
	if node == nil {
		return nil, fmt.Errorf("invalid type %v", t)
	}
	return leaf(node), nil
}

// primitiveNode follows appendix A of the Iceberg specification. It returns nil unless t is a valid primitive type.
func primitiveNode(t iceberg.Type) parquet.Node {
	switch t.Kind {
	case iceberg.Boolean:
		return parquet.Leaf(parquet.BooleanType)
	case iceberg.Int:
		return parquet.Leaf(parquet.Int32Type)
	case iceberg.Long:
		return parquet.Leaf(parquet.Int64Type)
	case iceberg.Float:
		return parquet.Leaf(parquet.FloatType)
	case iceberg.Double:
		return parquet.Leaf(parquet.DoubleType)
	case iceberg.Date:
		return parquet.Date()
	case iceberg.Time:
		return parquet.TimeAdjusted(parquet.Microsecond, false)
	case iceberg.Timestamp, iceberg.TimestampTZ:
		return parquet.TimestampAdjusted(parquet.Microsecond, t.Kind == iceberg.TimestampTZ)
	case iceberg.String:
		return parquet.String()
	case iceberg.UUID:
		return parquet.UUID()
	case iceberg.Binary:
		return parquet.Leaf(parquet.ByteArrayType)
	case iceberg.Fixed:
		if t.Length > 0 && t.Length <= math.MaxInt16 {
			return parquet.Leaf(parquet.FixedLenByteArrayType(t.Length))
		}
	case iceberg.Decimal:
		if t.Precision > 0 && t.Precision <= 38 && t.Scale >= 0 && t.Scale <= t.Precision {
			return parquet.Decimal(t.Scale, t.Precision, decimalStorage(t.Precision))
		}
	}
	return nil
}

func nested(k iceberg.Kind) bool {
	return k == iceberg.Struct || k == iceberg.List || k == iceberg.Map
}

// recoverError converts a panic to an error. parquet-go panics on some invalid schemas and corrupt files.
func recoverError(err *error) {
	if p := recover(); p != nil {
		*err = fmt.Errorf("parquet: %v", p)
	}
}
