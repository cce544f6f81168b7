package jsonschema

import (
	"encoding/json"
	"errors"
	"slices"

	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// maxShapeSteps limits the subschemas, properties and enum values that are visited for all columns together.
const maxShapeSteps = 1 << 20

// column is a type in a table, and how JSON values are read into it.
type column struct {
	typ tabledata.SourceType
	// accepts is anyType for JSON text. Every column also accepts null.
	accepts typeSet
	// parts are the properties, the branches of a union, the element, or the key and the value.
	parts      []*column
	isUnion    bool
	properties map[string]int
	// nullable is set if the schema declares null. A null in the column then means null, and otherwise an absent property.
	nullable bool
	// read, if not nil, reads a value of an accepted type in a way that JSON Schema does not have.
	read func(*rowReader, *tabledata.Value) error
}

// shape is what the subschemas that apply to one value allow.
type shape struct {
	types typeSet
	// nodes are the plain subschemas below all references and combinators.
	nodes []*node
	seen  map[*node]typeSet
	steps int
}

// add returns the types that a writer is assumed to write. Negations and conditions are ignored, since they only restrict.
func (s *shape) add(n *node) typeSet {
	s.steps++
	if n == nil {
		return anyType
	} else if types, ok := s.seen[n]; ok {
		return types
	}
	types := anyType
	s.seen[n] = types
	switch n.form {
	case never:
		types = 0
	case plain:
		s.nodes = append(s.nodes, n)
		s.steps += len(n.values) + len(n.names) + len(n.patterns) + len(n.tuple)
		if types = n.written; n.finite && n.types == anyType {
			types = typesOfValues(n.values)
		}
	case allOf:
		for _, part := range n.parts {
			types &= s.add(part)
		}
	case anyOf, oneOf:
		types = 0
		for _, part := range n.parts {
			types |= s.add(part)
		}
	}
	s.seen[n] = types
	return types
}

func typesOfValues(values []any) (types typeSet) {
	for _, v := range values {
		switch v := v.(type) {
		case nil:
			types |= nullType
		case bool:
			types |= booleanType
		case string:
			types |= stringType
		case json.Number:
			if _, err := v.Int64(); err != nil {
				types |= fractionType
			}
			types |= integerType
		default:
			return anyType
		}
	}
	return types
}

type columnBuilder struct {
	budget    tabledata.TypeBudget
	steps     int
	enclosing map[*node]bool
}

func primitive(kind iceberg.Kind, accepts typeSet) *column {
	return &column{typ: tabledata.SourceType{Kind: kind}, accepts: accepts}
}

func jsonText() *column { return &column{typ: tabledata.JSONText(), accepts: anyType} }

// build returns the column for a value that matches any of the alternatives.
func (b *columnBuilder) build(alternatives []*node, depth int) (*column, error) {
	if err := b.budget.Add(depth); err != nil {
		return nil, err
	}
	s := shape{seen: map[*node]typeSet{}}
	for _, n := range alternatives {
		s.types |= s.add(n)
	}
	if b.steps += s.steps; b.steps > maxShapeSteps {
		return nil, errors.New("it applies too many subschemas to its properties to derive columns")
	}
	// A value is recursive if all its nested subschemas enclose it. Sharing only some, as with a common base type, is not.
	nested := slices.DeleteFunc(slices.Clone(s.nodes), func(n *node) bool { return n.constrained&(objectType|arrayType) == 0 })
	entered := slices.DeleteFunc(slices.Clone(nested), func(n *node) bool { return b.enclosing[n] })
	if s.types|nullType == anyType || (len(nested) > 0 && len(entered) == 0) {
		return jsonText(), nil
	}
	for _, n := range entered {
		b.enclosing[n] = true
		defer delete(b.enclosing, n)
	}
	var branches []typeSet
	for _, t := range []typeSet{booleanType, numberType, stringType, arrayType, objectType} {
		if s.types&t != 0 {
			branches = append(branches, s.types&t)
		}
	}
	var c *column
	var err error
	switch len(branches) {
	case 0:
		c = &column{accepts: nullType}
	case 1:
		c, err = b.branch(s.nodes, branches[0], depth)
	default:
		c, err = b.union(s, branches, depth)
	}
	if err != nil {
		return nil, err
	}
	c.nullable = s.types&nullType != 0
	return c, nil
}

func (b *columnBuilder) branch(nodes []*node, t typeSet, depth int) (*column, error) {
	c, err := b.single(nodes, t, depth)
	if err != nil {
		return nil, err
	}
	c.typ.Label = t.String()
	return c, nil
}

func (b *columnBuilder) union(s shape, branches []typeSet, depth int) (*column, error) {
	c := &column{typ: tabledata.SourceType{Kind: iceberg.Struct, Union: true}, accepts: s.types, isUnion: true}
	for _, t := range branches {
		if err := b.budget.Add(depth + 1); err != nil {
			return nil, err
		}
		part, err := b.branch(s.nodes, t, depth+1)
		if err != nil {
			return nil, err
		}
		c.addField(t.String(), part)
	}
	return c, nil
}

func (c *column) addField(name string, part *column) {
	c.parts = append(c.parts, part)
	c.typ.Fields = append(c.typ.Fields, tabledata.SourceField{Name: name, Type: part.typ})
}

func (b *columnBuilder) single(nodes []*node, t typeSet, depth int) (*column, error) {
	nodes = slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.written&t == 0 || n.acceptsAll() })
	switch t {
	case booleanType:
		return primitive(iceberg.Boolean, t), nil
	case integerType:
		return primitive(iceberg.Long, t), nil
	case stringType:
		return primitive(stringKind(nodes), t), nil
	case arrayType:
		return b.array(nodes, depth)
	case objectType:
		return b.object(nodes, depth)
	}
	return primitive(iceberg.Double, numberType), nil
}

func stringKind(nodes []*node) iceberg.Kind {
	all := func(format string) bool {
		return len(nodes) > 0 && !slices.ContainsFunc(nodes, func(n *node) bool { return n.format != format })
	}
	switch {
	case all("date-time"):
		return iceberg.TimestampTZ
	case all("date"):
		return iceberg.Date
	}
	return iceberg.String
}

func (b *columnBuilder) array(nodes []*node, depth int) (*column, error) {
	var items []*node
	for _, n := range nodes {
		if n.rest != nil || len(n.tuple) > 0 {
			items = append(append(items, n.tuple...), n.rest)
		}
	}
	if len(items) == 0 {
		items = []*node{nil}
	}
	element, err := b.build(items, depth+1)
	if err != nil {
		return nil, err
	}
	return &column{typ: tabledata.ListOf(element.typ), accepts: arrayType, parts: []*column{element}}, nil
}

// object is a struct of the declared properties. Without any it is a map if the values have a schema, or else JSON text.
func (b *columnBuilder) object(nodes []*node, depth int) (*column, error) {
	properties := map[string][]*node{}
	var values []*node
	for _, n := range nodes {
		for _, name := range n.names {
			properties[name] = append(properties[name], n.properties[name])
		}
		if !n.additional.acceptsAll() {
			values = append(values, n.additional)
			for _, p := range n.patterns {
				values = append(values, p.schema)
			}
		}
	}
	if len(properties) == 0 && len(values) == 0 {
		return jsonText(), nil
	}
	if len(properties) == 0 && slices.ContainsFunc(values, func(n *node) bool { return !n.acceptsNone() }) {
		value, err := b.build(values, depth+1)
		if err != nil {
			return nil, err
		}
		key := primitive(iceberg.String, stringType)
		return &column{typ: tabledata.MapOf(key.typ, value.typ), accepts: objectType, parts: []*column{key, value}}, b.budget.Add(depth + 1)
	}
	c := &column{typ: tabledata.SourceType{Kind: iceberg.Struct}, accepts: objectType, properties: map[string]int{}}
	for i, name := range sortedKeys(properties) {
		part, err := b.build(properties[name], depth+1)
		if err != nil {
			return nil, err
		}
		c.properties[name] = i
		c.addField(name, part)
	}
	return c, nil
}
