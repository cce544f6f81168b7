package jsonschema

import (
	"cmp"
	"math/big"
	"slices"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"millrace/internal/format/decimal"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// rule is a subschema as the validator applies it. A nil rule accepts everything.
type rule struct {
	// source has the keywords that need no preparation, such as minLength.
	source *lib.Schema
	never  bool
	types  typeSet
	// allowed has the keys of the values of enum and const. It is nil without them.
	allowed map[string]bool
	values  []any

	// resource is the closest schema with an identifier. It is nil unless the schema has a dynamic reference.
	resource                      *resource
	ref, recursiveRef, dynamicRef *rule
	// combines is set if any of the next fields is.
	combines                                bool
	allOf, anyOf, oneOf                     []*rule
	not, condition, then, otherwise         *rule
	unevaluatedProperties, unevaluatedItems *rule

	object *objectRule
	array  *arrayRule
	bounds []bound
}

type resource struct {
	root    *rule
	anchors map[string]*rule
}

type objectRule struct {
	members map[string]member
	// tracked counts the names whose presence matters.
	tracked      int
	required     []int
	dependencies []dependency
	patterns     []patternRule
	// additional is nil if the keyword is absent. closed is set if it is false.
	additional, names *rule
	closed            bool
}

// member is what a schema says about one name.
type member struct {
	rule *rule
	// track is the name's position among the tracked ones, from 1, or else 0.
	track int
}

// dependency is what an object needs if it has a name.
type dependency struct {
	name  string
	track int
	// needs are the positions of the names.
	names []string
	needs []int
	rule  *rule
}

type patternRule struct {
	pattern *pattern
	rule    *rule
}

type arrayRule struct {
	tuple          []*rule
	rest, contains *rule
	// closed is set if additionalItems is false.
	closed bool
}

// bound is a keyword for numbers.
type bound struct {
	limit decimal.Number
	exact *big.Rat
	kind  boundKind
}

type boundKind uint8

const (
	minimum boundKind = iota
	maximum
	exclusiveMinimum
	exclusiveMaximum
	multipleOf
)

// ruleBuilder converts compiled subschemas to rules.
type ruleBuilder struct {
	rules map[*lib.Schema]*rule
	queue []*rule
	// dynamic is set once a subschema has $dynamicRef or $recursiveRef.
	dynamic bool
}

// always stands for additionalProperties or additionalItems that are true, which count as an evaluation.
var always = &rule{source: &lib.Schema{}, types: anyType}

// buildRules converts all subschemas that the roots reach. resourceOf returns the resource of a subschema.
func buildRules(roots []*lib.Schema, resourceOf func(*lib.Schema) (*lib.Schema, error)) (map[*lib.Schema]*rule, error) {
	b := &ruleBuilder{rules: map[*lib.Schema]*rule{}}
	b.list(roots)
	resources := map[*lib.Schema]*resource{}
	for filled, placed := 0, 0; filled < len(b.queue) || (b.dynamic && placed < filled); {
		if filled < len(b.queue) {
			b.fill(b.queue[filled])
			filled++
			continue
		}
		r := b.queue[placed]
		placed++
		root, err := resourceOf(r.source)
		if err != nil {
			return nil, err
		}
		if resources[root] == nil {
			resources[root] = &resource{root: b.rule(root), anchors: map[string]*rule{}}
		}
		r.resource = resources[root]
		if r.source.DynamicAnchor != "" {
			r.resource.anchors[r.source.DynamicAnchor] = r
		}
	}
	return b.rules, nil
}

func (b *ruleBuilder) rule(s *lib.Schema) *rule {
	if s != nil && b.rules[s] == nil {
		b.rules[s] = &rule{source: s, types: anyType}
		b.queue = append(b.queue, b.rules[s])
	}
	return b.rules[s]
}

func (b *ruleBuilder) list(schemas []*lib.Schema) (rules []*rule) {
	for _, s := range schemas {
		rules = append(rules, b.rule(s))
	}
	return rules
}

// additional converts additionalProperties or additionalItems, which the library keeps as a bool or a schema.
func (b *ruleBuilder) additional(value any) (_ *rule, closed bool) {
	if value == true {
		return always, false
	}
	s, _ := value.(*lib.Schema)
	return b.rule(s), value == false
}

func (b *ruleBuilder) fill(r *rule) {
	s := r.source
	if s.Bool != nil {
		r.never = !*s.Bool
		return
	}
	if s.Types != nil && !s.Types.IsEmpty() {
		r.types = typesNamed(s.Types.ToStrings())
	}
	if values, finite := allowedValues(s); finite {
		r.values, r.allowed = values, make(map[string]bool, len(values))
		for _, value := range values {
			useValue(value, func(v document.Value) { r.allowed[string(appendKey(nil, v))] = true })
		}
	}
	if r.ref = b.rule(s.Ref); r.ref != nil && s.DraftVersion < 2019 { // its siblings do not count
		return
	}
	r.recursiveRef = b.rule(s.RecursiveRef)
	if s.DynamicRef != nil {
		r.dynamicRef = b.rule(s.DynamicRef.Ref)
	}
	b.dynamic = b.dynamic || r.recursiveRef != nil || r.dynamicRef != nil
	r.allOf, r.anyOf, r.oneOf, r.not = b.list(s.AllOf), b.list(s.AnyOf), b.list(s.OneOf), b.rule(s.Not)
	r.condition, r.then, r.otherwise = b.rule(s.If), b.rule(s.Then), b.rule(s.Else)
	r.unevaluatedProperties, r.unevaluatedItems = b.rule(s.UnevaluatedProperties), b.rule(s.UnevaluatedItems)
	r.combines = len(r.allOf)+len(r.anyOf)+len(r.oneOf) > 0 ||
		cmp.Or(r.recursiveRef, r.dynamicRef, r.not, r.condition, r.unevaluatedProperties, r.unevaluatedItems) != nil
	r.object, r.array = b.object(s), b.array(s)
	for kind, exact := range []*big.Rat{s.Minimum, s.Maximum, s.ExclusiveMinimum, s.ExclusiveMaximum, s.MultipleOf} {
		if exact != nil {
			r.bounds = append(r.bounds, bound{decimal.OfRat(exact), exact, boundKind(kind)})
		}
	}
}

// object returns nil for a subschema without keywords for objects.
func (b *ruleBuilder) object(s *lib.Schema) *objectRule {
	o := &objectRule{names: b.rule(s.PropertyNames)}
	o.additional, o.closed = b.additional(s.AdditionalProperties)
	for name, property := range s.Properties {
		put(&o.members, name, member{rule: b.rule(property)})
	}
	for expression, property := range s.PatternProperties {
		o.patterns = append(o.patterns, patternRule{expression.(*pattern), b.rule(property)})
	}
	slices.SortFunc(o.patterns, func(a, b patternRule) int { return cmp.Compare(a.pattern.source, b.pattern.source) })
	o.required = o.track(s.Required...)
	depend := func(name string, on any) {
		d := dependency{name: name, track: o.track(name)[0]}
		d.names, _ = on.([]string)
		subschema, _ := on.(*lib.Schema)
		d.needs, d.rule = o.track(d.names...), b.rule(subschema)
		o.dependencies = append(o.dependencies, d)
	}
	for _, name := range sortedKeys(s.Dependencies) {
		depend(name, s.Dependencies[name])
	}
	for _, name := range sortedKeys(s.DependentRequired) {
		depend(name, s.DependentRequired[name])
	}
	for _, name := range sortedKeys(s.DependentSchemas) {
		depend(name, s.DependentSchemas[name])
	}
	counted := s.MinProperties != nil || s.MaxProperties != nil
	if o.members == nil && o.patterns == nil && o.names == nil && s.AdditionalProperties == nil && !counted {
		return nil
	}
	return o
}

// track returns the positions of names among the tracked ones.
func (o *objectRule) track(names ...string) (positions []int) {
	for _, name := range names {
		m := o.members[name]
		if m.track == 0 {
			o.tracked++
			m.track = o.tracked
			put(&o.members, name, m)
		}
		positions = append(positions, m.track)
	}
	return positions
}

// array returns nil for a subschema without keywords for arrays.
func (b *ruleBuilder) array(s *lib.Schema) *arrayRule {
	a := &arrayRule{tuple: b.list(s.PrefixItems), rest: b.rule(s.Items2020), contains: b.rule(s.Contains)}
	switch items := s.Items.(type) {
	case *lib.Schema:
		a.rest = b.rule(items)
	case []*lib.Schema:
		a.tuple = b.list(items)
		a.rest, a.closed = b.additional(s.AdditionalItems)
	}
	if a.tuple == nil && a.rest == nil && a.contains == nil && !a.closed && limitedTypes(s)&arrayType == 0 {
		return nil
	}
	return a
}

// allowedValues combines enum and const.
func allowedValues(s *lib.Schema) (values []any, finite bool) {
	switch {
	case s.Const != nil && s.Enum != nil:
		key := valueKey(*s.Const)
		for _, v := range s.Enum.Values {
			if valueKey(v) == key {
				return []any{v}, true
			}
		}
		return nil, true
	case s.Const != nil:
		return []any{*s.Const}, true
	case s.Enum != nil:
		return s.Enum.Values, true
	}
	return nil, false
}

// useValue passes a value of a schema to a function, in the form of a record.
func useValue(value any, use func(document.Value)) {
	_ = schema.ParseJSON(appendSorted(nil, value, false), func(v document.Value) error { // the text is valid
		use(v)
		return nil
	})
}
