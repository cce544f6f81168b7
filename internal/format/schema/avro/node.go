package avro

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"unicode"

	"millrace/internal/format/document"
)

// kind is an Avro type, named as in a schema.
type kind string

const (
	kindNull    kind = "null"
	kindBoolean kind = "boolean"
	kindInt     kind = "int"
	kindLong    kind = "long"
	kindFloat   kind = "float"
	kindDouble  kind = "double"
	kindBytes   kind = "bytes"
	kindString  kind = "string"
	kindRecord  kind = "record"
	kindEnum    kind = "enum"
	kindFixed   kind = "fixed"
	kindArray   kind = "array"
	kindMap     kind = "map"
	kindUnion   kind = "union"
	// kindPending is a name whose definition is not complete where it is used. None remains after parsing.
	kindPending kind = "pending"
)

func (k kind) primitive() bool {
	switch k {
	case kindNull, kindBoolean, kindInt, kindLong, kindFloat, kindDouble, kindBytes, kindString:
		return true
	}
	return false
}

func (k kind) named() bool { return k == kindRecord || k == kindEnum || k == kindFixed }

// node is a type. A named type has one node, so recursive types form cycles.
type node struct {
	kind    kind
	props   *value // the attributes that Avro does not reserve; nil if there are none
	logical logicalType

	// Named types.
	name     name
	fullName string // name as one string, shared by all unions that index the type
	doc      *value
	aliases  []name
	imported bool

	isError     bool // a record declared with "type":"error"
	fields      []*field
	fieldByName map[string]*field

	symbols       []string
	ordinals      map[string]int // positions in symbols
	defaultSymbol *value

	size     int     // of a fixed
	element  *node   // of an array or a map
	branches []*node // of a union
	// branchByLabel indexes the branches by their names in Avro's JSON.
	branchByLabel map[string]*node
}

type field struct {
	name         string
	typ          *node
	doc          *value
	defaultValue *value // nil if there is none
	order        string // "" for ascending
	aliases      []string
	props        *value
	position     int // among the record's fields
	// indexedDefault is set when the default is first encoded.
	indexedDefault atomic.Pointer[document.Document]
}

// label identifies a type within a union.
func (n *node) label() string {
	if n.kind.named() {
		return n.fullName
	} else if n.kind == kindPending {
		return n.name.String()
	}
	return string(n.kind)
}

// String describes a type in a message.
func (n *node) String() string {
	switch {
	case n.kind.named():
		return string(n.kind) + " " + shorten(n.name.String())
	case n.kind == kindUnion:
		return "[" + list(len(n.branches), func(i int) string { return n.branches[i].label() }) + "]"
	}
	return shorten(n.label())
}

// sameDefinition reports whether a name may be defined both ways. As in Java, docs, aliases and an enum's default do not count.
func sameDefinition(a, b *node) bool {
	return a.kind == b.kind && a.kind != kindPending && a.size == b.size && sameValue(a.props, b.props) &&
		slices.Equal(a.symbols, b.symbols) && sameType(a.element, b.element) && slices.EqualFunc(a.branches, b.branches, sameType) &&
		slices.EqualFunc(a.fields, b.fields, func(f, g *field) bool {
			return f.name == g.name && f.order == g.order && sameType(f.typ, g.typ) &&
				sameValue(f.defaultValue, g.defaultValue) && sameValue(f.props, g.props)
		})
}

func sameType(a, b *node) bool {
	return a == b || (a != nil && b != nil && !a.kind.named() && sameDefinition(a, b))
}

func sameValue(a, b *value) bool {
	return a == b || (a != nil && b != nil && bytes.Equal(appendValue(nil, a, true), appendValue(nil, b, true)))
}

// name is a full name.
type name struct{ space, simple string }

// qualify returns the full name that text stands for in a namespace.
func qualify(text, space string) name {
	if dot := strings.LastIndexByte(text, '.'); dot >= 0 {
		return name{text[:dot], text[dot+1:]}
	}
	return name{space, text}
}

func (n name) String() string {
	if n.space == "" {
		return n.simple
	}
	return n.space + "." + n.simple
}

// relativeTo returns the name as Java writes it within a namespace.
func (n name) relativeTo(space string) string {
	k := kind(n.simple)
	if n.space != space || k.primitive() || k.named() || k == kindArray || k == kindMap || k == kindUnion {
		return n.String()
	}
	return n.simple
}

// checkIdentifier applies Java's rule, which admits the letters and digits of Unicode's basic plane.
func checkIdentifier(what, s string) error {
	if s == "" {
		return fmt.Errorf("the %s is empty", what)
	}
	for i, r := range s {
		if r > 0xFFFF || (r != '_' && !unicode.IsLetter(r) && (i == 0 || !unicode.IsDigit(r))) {
			return fmt.Errorf("the %s %s is not a valid Avro name because of %q: use letters, digits and _, and do not begin with a digit", what, quote(s), r)
		}
	}
	return nil
}

// bits is the width of a numeric type.
func (k kind) bits() int {
	if k == kindInt || k == kindFloat {
		return 32
	}
	return 64
}

func (n *node) hasSymbol(symbol string) bool {
	_, ok := n.ordinals[symbol]
	return ok
}
