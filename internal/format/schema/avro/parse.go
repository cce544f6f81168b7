package avro

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"millrace/internal/format/schema"
	"millrace/internal/system/textfile"
)

// maxJSONDepth allows four levels of JSON for each nested type (record, fields, field, union), and a default within the innermost.
const maxJSONDepth = 5*schema.MaxNesting + 1

var errNesting = fmt.Errorf("the schema is nested more than %d levels deep", schema.MaxNesting)

// parser reads one text. The texts of a schema and its references share the table of names.
type parser struct {
	types  map[name]*node
	stored bool

	defined       []*node // the named types of this text
	unions        []*node
	pending       []**node // the places that hold a node of kindPending
	marked        []**node // the places whose type has the attributes of a decimal
	depth, fields int
	defaults      defaultChecker
}

// parseText returns the type that text describes, and adds the types that it defines to the table.
func parseText(text string, types map[name]*node, stored bool) (*node, error) {
	if len(text) > schema.MaxBytes {
		return nil, fmt.Errorf("%w: it has %d bytes, and the limit is %d", schema.ErrTooLarge, len(text), schema.MaxBytes)
	}
	v, err := readDocument(text)
	if err != nil {
		return nil, err
	}
	if v.get("type") == nil && v.get("protocol") != nil {
		return nil, errors.New(`this is an Avro protocol, not a schema: register one of its "types"`)
	}
	p := &parser{types: types, stored: stored}
	var root *node
	if err := p.parseInto(&root, v, ""); err != nil {
		return nil, err
	}
	if err := p.resolve(); err != nil {
		return nil, err
	}
	return root, nil
}

func readDocument(raw string) (*value, error) {
	text := []byte(textfile.Normalize(raw))
	if err := blankComments(text); err != nil {
		return nil, err
	}
	if err := textfile.Valid(text); err != nil {
		return nil, err
	}
	if strings.TrimSpace(string(text)) == "" {
		return nil, errors.New("the schema is empty")
	}
	v, err := parseJSON(text)
	if err == nil && v.depth > maxJSONDepth {
		return nil, errNesting
	}
	return v, err
}

// parseInto stores a type in place, and remembers the place if the type is not defined yet.
func (p *parser) parseInto(place **node, v *value, space string) (err error) {
	switch v.kind {
	case jsonString:
		*place, err = p.lookUp(v.text, space)
	case jsonArray:
		*place, err = p.parseUnion(v, space)
	case jsonObject:
		*place, err = p.parseObject(v, space)
		if marksDecimal(v) {
			p.marked = append(p.marked, place)
		}
	case jsonNull:
		err = errors.New(`null is not a type: write "null" in quotes`)
	default:
		err = fmt.Errorf("%s is not a type: write a type name, an object, or an array for a union", excerpt(v))
	}
	if err == nil && (*place).kind == kindPending {
		p.pending = append(p.pending, place)
	}
	return err
}

func (p *parser) lookUp(text, space string) (*node, error) {
	if kind(text).primitive() {
		return &node{kind: kind(text)}, nil
	}
	if len(text) > schema.MaxNameBytes {
		return nil, nameTooLong("type name", text)
	}
	full := qualify(text, space)
	if strings.LastIndexByte(text, '.') == 0 {
		return nil, fmt.Errorf("unknown type %s: remove the leading dot", quote(text))
	}
	for _, candidate := range []name{full, qualify(text, "")} {
		if n := p.types[candidate]; n != nil {
			return n, nil
		}
	}
	return &node{kind: kindPending, name: full}, nil
}

func (p *parser) parseObject(v *value, space string) (*node, error) {
	typ, ok := v.getString("type")
	if !ok {
		if inner := v.get("type"); inner != nil {
			return nil, fmt.Errorf(`"type" must be a type name here, not %s: remove the enclosing {"type": ...}`, excerpt(inner))
		}
		return nil, errors.New(`"type" is missing`)
	}
	n := &node{kind: kind(typ)}
	if typ == "error" {
		n.kind, n.isError = kindRecord, true
	}
	if !n.kind.primitive() && !n.kind.named() && n.kind != kindArray && n.kind != kindMap {
		return p.lookUp(typ, space)
	}
	reserved := []string{"type", "name", "namespace", "doc", "aliases", "fields", "symbols", "items", "values", "size"}
	if n.kind == kindEnum {
		reserved = append(reserved, "default")
	}
	var err error
	if n.props, err = properties(v, reserved...); err != nil || n.kind.primitive() {
		n.logical = logicalTypeOf(n)
		return n, err
	}
	if p.depth++; p.depth > schema.MaxNesting {
		return nil, errNesting
	}
	defer func() { p.depth-- }()
	if n.kind.named() {
		return p.parseNamed(n, v, space)
	}
	element := v.get(elementKey(n.kind))
	if element == nil {
		return nil, fmt.Errorf("the %s has no %q type", n.kind, elementKey(n.kind))
	}
	return n, p.parseInto(&n.element, element, space)
}

func elementKey(k kind) string {
	if k == kindArray {
		return "items"
	}
	return "values"
}

func properties(v *value, reserved ...string) (*value, error) {
	var props *value
	for i, key := range v.keys {
		if slices.Contains(reserved, key) {
			continue
		}
		if v.items[i].depth > schema.MaxNesting {
			return nil, errNesting
		}
		if props == nil {
			props = &value{kind: jsonObject}
		}
		props.set(key, v.items[i])
	}
	return props, nil
}

func (p *parser) parseUnion(v *value, space string) (*node, error) {
	if len(v.items) > schema.MaxNames {
		return nil, fmt.Errorf("a union has more than %d branches", schema.MaxNames)
	}
	n := &node{kind: kindUnion, branches: make([]*node, len(v.items))}
	for i, item := range v.items {
		if item.is(jsonArray) {
			return nil, errors.New("a union cannot directly contain another union: list all branches in one")
		}
		if err := p.parseInto(&n.branches[i], item, space); err != nil {
			return nil, err
		}
	}
	p.unions = append(p.unions, n)
	return n, nil
}

// resolve replaces the names that were used before their definitions were complete, and makes the checks that depend on them.
func (p *parser) resolve() error {
	for _, place := range p.pending {
		n := p.types[(*place).name]
		if n == nil {
			return unknownType((*place).name)
		}
		*place = n
	}
	for _, union := range p.unions {
		union.branchByLabel = map[string]*node{}
		for _, branch := range union.branches {
			label := branch.label()
			if union.branchByLabel[label] != nil {
				return fmt.Errorf("the union %s has %s twice: a union may have each type once", union, quote(label))
			}
			union.branchByLabel[label] = branch
		}
	}
	for _, n := range p.defined {
		markDecimalFields(n)
	}
	for _, n := range p.marked {
		markDecimal(*n)
	}
	if p.stored {
		return nil
	}
	return p.defaults.checkAll(p.defined, p.pending)
}

func unknownType(n name) error {
	switch k := kind(n.simple); {
	case k.named() || k == kindArray || k == kindMap:
		return fmt.Errorf(`%q is not a type by itself: write "type": {"type": %[1]q, ...} with its attributes in the inner object`, k)
	case k == kindUnion:
		return errors.New(`"union" is not a type: write a union as an array, such as ["null", "string"]`)
	}
	return fmt.Errorf("unknown type %s: define it, add a reference to the schema that defines it, "+
		"or use null, boolean, int, long, float, double, bytes or string", quote(n.String()))
}

// fieldError names the innermost field whose definition is wrong.
type fieldError struct {
	record, field string
	cause         error
}

func (e *fieldError) Error() string {
	return fmt.Sprintf("field %s of %s: %v", quote(e.field), quote(e.record), e.cause)
}

func (e *fieldError) Unwrap() error { return e.cause }

func inField(record *node, field string, err error) error {
	if _, located := err.(*fieldError); located {
		return err
	}
	return &fieldError{record.name.String(), field, err}
}
