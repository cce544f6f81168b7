package jsonschema

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"millrace/internal/format/schema"
)

// form is what a node does. A subschema that does several of these things is an allOf of one node for each.
type form int

const (
	plain form = iota // type, enum, const and the keywords of each type
	never             // false
	allOf
	anyOf
	oneOf
	negation
	conditional // parts are if, then and else
)

// node is a subschema as the comparer sees it, the same for all drafts. A nil node accepts everything.
type node struct {
	form  form
	path  string
	parts []*node
	owner *parsed
	// compiled is the subschema that the node is, or is one part of. Only plain nodes use its keywords.
	compiled   *lib.Schema
	hasDefault bool
	format     string // if the library knows it

	types       typeSet // that the node accepts
	written     typeSet // that a writer is assumed to write: without "type", those that its keywords are for
	constrained typeSet // that it has keywords for
	finite      bool    // enum or const
	values      []any
	*objectKeywords
	*arrayKeywords
}

type objectKeywords struct {
	properties            map[string]*node
	names                 []string // of properties, sorted
	patterns              []patternProperty
	additional            *node
	propertyNames         *node
	unevaluatedProperties *node
	dependentNames        map[string][]string
	dependentSchemas      map[string]*node
}

type patternProperty struct {
	pattern lib.Regexp
	schema  *node
}

type arrayKeywords struct {
	tuple            []*node
	rest             *node // the items after the tuple
	contains         *node
	unevaluatedItems *node
}

// builder converts compiled subschemas to nodes.
type builder struct {
	owner  *parsed
	loader *loader
	nodes  map[*lib.Schema]*node
	queue  []*node
	// Shared by the nodes without such keywords.
	noObject objectKeywords
	noArray  arrayKeywords
}

// buildModel converts all subschemas that the roots reach, and returns the node of the first root.
func buildModel(owner *parsed, l *loader, roots []*lib.Schema) (*node, error) {
	b := &builder{owner: owner, loader: l, nodes: map[*lib.Schema]*node{}}
	b.list(roots)
	for i := 0; i < len(b.queue); i++ {
		b.fill(b.queue[i])
		format := b.queue[i].compiled.Format
		owner.hasTimes = owner.hasTimes || (format != nil && timeFormats[format.Name] != 0)
	}
	heights := map[*node]int{}
	for _, n := range b.queue {
		if height(n, heights) > 2*schema.MaxNesting {
			return nil, fmt.Errorf("%s: $ref and combinators are chained more than %d levels deep", clip(n.path, 300), 2*schema.MaxNesting)
		}
	}
	return b.queue[0], nil
}

// height is the length of the longest chain of subschemas that apply to the same value. A cycle counts once.
func height(n *node, known map[*node]int) int {
	if h, ok := known[n]; ok || n == nil {
		return h
	}
	known[n] = 0
	h := 0
	for _, part := range n.parts {
		h = max(h, height(part, known))
	}
	for _, name := range sortedKeys(n.dependentSchemas) {
		h = max(h, height(n.dependentSchemas[name], known))
	}
	known[n] = h + 1
	return h + 1
}

func (b *builder) node(s *lib.Schema) *node {
	if s == nil {
		return nil
	}
	if b.nodes[s] == nil {
		b.nodes[s] = b.blank(s, b.loader.path(s.Location))
		b.queue = append(b.queue, b.nodes[s])
	}
	return b.nodes[s]
}

func (b *builder) blank(s *lib.Schema, path string) *node {
	return &node{path: path, owner: b.owner, compiled: s, types: anyType, written: anyType, objectKeywords: &b.noObject, arrayKeywords: &b.noArray}
}

func (b *builder) list(schemas []*lib.Schema) (nodes []*node) {
	for _, s := range schemas {
		nodes = append(nodes, b.node(s))
	}
	return nodes
}

// additional converts additionalProperties or additionalItems, which the library keeps as a bool or a schema.
func (b *builder) additional(parent *node, value any) *node {
	if value == false {
		closed := b.blank(nil, parent.path)
		closed.form = never
		return closed
	}
	s, _ := value.(*lib.Schema)
	return b.node(s)
}

func (b *builder) fill(n *node) {
	s := n.compiled
	if s.Bool != nil {
		if !*s.Bool {
			n.form = never
		}
		return
	}
	applied := b.list(slices.DeleteFunc(append([]*lib.Schema{s.Ref, s.RecursiveRef}, s.AllOf...), func(s *lib.Schema) bool { return s == nil }))
	if s.DynamicRef != nil {
		applied = append(applied, b.node(s.DynamicRef.Ref))
	}
	var own []*node
	add := func(f form, schemas ...*lib.Schema) {
		if len(schemas) > 0 && schemas[0] != nil {
			part := b.blank(s, n.path)
			part.form, part.parts = f, b.list(schemas)
			own = append(own, part)
		}
	}
	add(anyOf, s.AnyOf...)
	add(oneOf, s.OneOf...)
	add(negation, s.Not)
	add(conditional, s.If, s.Then, s.Else)
	keywords := b.plain(n, len(applied)+len(own) == 0)
	if !keywords.acceptsAll() || len(applied)+len(own) == 0 {
		own = slices.Insert(own, 0, keywords)
	}
	if len(own) == 1 && len(applied) == 0 {
		*n = *own[0]
	} else {
		n.form, n.parts, n.finite, n.values = allOf, append(own, applied...), keywords.finite, keywords.values
	}
	n.hasDefault = s.Default != nil
}

// plain converts the keywords that are not combinators. If they are alone, "unevaluated" means the same as "additional".
func (b *builder) plain(whole *node, alone bool) *node {
	s := whole.compiled
	n := b.blank(s, whole.path)
	n.values, n.finite = allowedValues(s)
	if s.Format != nil {
		n.format = s.Format.Name
	}
	var implied typeSet
	if o := b.object(n, alone); !reflect.ValueOf(o).IsZero() {
		n.objectKeywords, implied = &o, objectType
	}
	if a := b.array(n, alone); !reflect.ValueOf(a).IsZero() {
		n.arrayKeywords, implied = &a, implied|arrayType
	}
	n.constrained = implied | limitedTypes(s)
	if s.Types != nil {
		n.types = typesNamed(s.Types.ToStrings())
		n.written = n.types
	} else if n.constrained != 0 {
		n.written = n.constrained
	}
	return n
}

func (b *builder) object(n *node, alone bool) objectKeywords {
	s := n.compiled
	o := objectKeywords{names: sortedKeys(s.Properties), additional: b.additional(n, s.AdditionalProperties), propertyNames: b.node(s.PropertyNames)}
	for _, name := range o.names {
		put(&o.properties, name, b.node(s.Properties[name]))
	}
	for pattern, sub := range s.PatternProperties {
		o.patterns = append(o.patterns, patternProperty{pattern, b.node(sub)})
	}
	slices.SortFunc(o.patterns, func(a, b patternProperty) int { return strings.Compare(a.pattern.String(), b.pattern.String()) })
	o.unevaluatedProperties = b.node(s.UnevaluatedProperties)
	if alone && s.AdditionalProperties == nil {
		o.additional, o.unevaluatedProperties = o.unevaluatedProperties, nil
	}
	for name, dependency := range s.Dependencies {
		switch d := dependency.(type) {
		case []string:
			put(&o.dependentNames, name, d)
		case *lib.Schema:
			put(&o.dependentSchemas, name, b.node(d))
		}
	}
	for name, names := range s.DependentRequired {
		put(&o.dependentNames, name, slices.Concat(o.dependentNames[name], names))
	}
	for name, sub := range s.DependentSchemas {
		both := b.blank(s, n.path)
		both.form, both.parts = allOf, []*node{b.node(sub)}
		if legacy := o.dependentSchemas[name]; legacy != nil {
			both.parts = append(both.parts, legacy)
		}
		put(&o.dependentSchemas, name, both)
	}
	return o
}

func (b *builder) array(n *node, alone bool) arrayKeywords {
	s := n.compiled
	a := arrayKeywords{tuple: b.list(s.PrefixItems), rest: b.node(s.Items2020), contains: b.node(s.Contains)}
	switch items := s.Items.(type) {
	case *lib.Schema:
		a.rest = b.node(items)
	case []*lib.Schema:
		a.tuple, a.rest = b.list(items), b.additional(n, s.AdditionalItems)
	}
	a.unevaluatedItems = b.node(s.UnevaluatedItems)
	if alone && a.rest == nil && a.contains == nil && s.AdditionalItems == nil {
		a.rest, a.unevaluatedItems = a.unevaluatedItems, nil
	}
	return a
}

func put[V any](m *map[string]V, key string, value V) {
	if *m == nil {
		*m = map[string]V{}
	}
	(*m)[key] = value
}

// resolved skips references and other wrappers around a single subschema.
func (n *node) resolved() *node {
	for range 2 * schema.MaxNesting { // a $ref may point at itself
		if n == nil || len(n.parts) != 1 || n.form == negation {
			break
		}
		n = n.parts[0]
	}
	return n
}

func (n *node) acceptsAll() bool {
	n = n.resolved()
	return n == nil || (n.form == plain && n.types == anyType && n.constrained == 0 && !n.finite)
}

func (n *node) acceptsNone() bool {
	n = n.resolved()
	return n != nil && n.form == never
}

func (n *node) isUnion() bool { return n.form == anyOf || n.form == oneOf }
