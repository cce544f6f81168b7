package avro

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"unicode/utf8"

	"millrace/internal/format/schema"
)

// defaultsBudget lets an empty object expand to the defaults of the largest schema.
const defaultsBudget = 4 * schema.MaxBytes

// likelyDefaults suffices for the defaults of several hundred fields.
const likelyDefaults = 64 << 10

// notation is a way to write values in JSON.
type notation uint8

const (
	plainNotation   notation = iota
	avroNotation             // unions are tagged, and logical types are not converted
	defaultNotation          // as avroNotation, but unions are not tagged
)

func (s *parsed) Encode(json []byte, o schema.Options) ([]byte, error) {
	if !utf8.Valid(json) {
		return nil, errors.New("the JSON is not valid UTF-8")
	}
	// What defaults add is known only afterwards. Few values need the limit, and reserving it would let few run at once.
	limit := defaultsBudget + budgetFor(json)
	likely := min(schema.TreeCost(json), limit-likelyDefaults) + likelyDefaults
	payload, err := s.encode(json, o, likely)
	if likely < limit && errors.Is(err, errExpansion) {
		return s.encode(json, o, limit)
	}
	return payload, err
}

func (s *parsed) encode(json []byte, o schema.Options, budget int) ([]byte, error) {
	defer schema.Reserve(budget)()
	document, err := parseJSON(json)
	if err != nil {
		return nil, err
	}
	c := converter{budget: budget, unambiguous: o.Unambiguous}
	if o.AvroJSON {
		c.notation = avroNotation
	}
	v, err := c.convert(s.root, document)
	if err != nil {
		return nil, err
	}
	codec, err := s.codec()
	if err != nil {
		return nil, err
	}
	return codec.AppendEncode(make([]byte, 0, len(json)/2), v)
}

// converter turns JSON into the library's Go values. Its budget bounds the expansion of defaults and the search for union branches.
type converter struct {
	notation      notation
	budget, depth int
	unambiguous   bool
}

// mismatch is a JSON value of the wrong type. It is worded on demand, since most arise while a union's branches are tried.
type mismatch struct {
	want *node
	got  *value
}

func (e mismatch) Error() string {
	want := e.want.String()
	if e.want.kind == kindEnum {
		want += " (" + list(len(e.want.symbols), func(i int) string { return e.want.symbols[i] }) + ")"
	} else if e.want.logical.name != "" {
		want += " (" + e.want.logical.name + ")"
	}
	return fmt.Sprintf("expected %s, got %s", want, excerpt(e.got))
}

func (c *converter) convert(n *node, v *value) (any, error) {
	if c.budget -= 4*valueCost + len(v.text) + n.logical.precision; c.budget < 0 {
		return nil, errExpansion
	}
	if c.depth >= maxValueDepth {
		return nil, errDepth
	}
	c.depth++
	defer func() { c.depth-- }()
	if converted, ok, err := n.logical.parse(n, v, c.notation); ok {
		return converted, err
	}
	switch {
	case n.kind == kindUnion:
		return c.union(n, v)
	case n.kind == kindRecord && v.is(jsonObject):
		return c.record(n, v)
	case n.kind == kindArray && v.is(jsonArray):
		items := make([]any, 0, min(len(v.items), 16))
		for i, item := range v.items {
			converted, err := c.convert(n.element, item)
			if err != nil {
				return nil, within(strconv.Itoa(i), err)
			}
			items = append(items, converted)
		}
		return items, nil
	case n.kind == kindMap && v.is(jsonObject):
		entries := map[string]any{}
		for i, key := range v.keys {
			c.budget -= len(key)
			converted, err := c.convert(n.element, v.items[i])
			if err != nil {
				return nil, within(key, err)
			}
			entries[key] = converted
		}
		return entries, nil
	}
	return scalar(n, v)
}

func scalar(n *node, v *value) (any, error) {
	switch k := n.kind; {
	case k == kindNull && v.is(jsonNull):
		return nil, nil
	case k == kindBoolean && v.is(jsonBool):
		return v.text == "true", nil
	case k == kindString && v.is(jsonString):
		return v.text, nil
	case k == kindEnum && v.is(jsonString) && n.hasSymbol(v.text):
		return "s" + strconv.Itoa(n.ordinals[v.text]), nil
	case (k == kindInt || k == kindLong) && wholeNumber(v) != "":
		if i, err := strconv.ParseInt(wholeNumber(v), 10, k.bits()); err == nil {
			return i, nil
		}
		return nil, fmt.Errorf("%s is out of range for the type %s", excerpt(v), k)
	case (k == kindFloat || k == kindDouble) && (v.is(jsonNumber) || isNonFinite(v.text)):
		if f, err := strconv.ParseFloat(v.text, k.bits()); err == nil {
			return f, nil
		}
		return nil, fmt.Errorf("%s is out of range for the type %s", excerpt(v), k)
	case (k == kindBytes || k == kindFixed) && v.is(jsonString):
		data := make([]byte, 0, len(v.text))
		for _, r := range v.text {
			if r > 0xFF {
				return nil, fmt.Errorf(`%q is not a byte: write each byte as a character from \u0000 to \u00ff`, r)
			}
			data = append(data, byte(r))
		}
		if k == kindFixed && len(data) != n.size {
			return nil, fmt.Errorf("%s needs %d bytes, got %d", n, n.size, len(data))
		}
		return data, nil
	}
	return nil, mismatch{n, v}
}

func (c *converter) record(n *node, v *value) (any, error) {
	c.budget -= containerCost + valueCost*len(v.keys)
	for _, key := range v.keys {
		if n.fieldByName[key] == nil {
			c.budget -= 4 * containerCost
			return nil, within(key, fmt.Errorf("%s has no such field; it has %s", n, list(len(n.fields), func(i int) string { return n.fields[i].name })))
		}
	}
	fields := make(map[string]any, len(v.keys))
	for _, f := range n.fields {
		converted, err := c.field(f, v.get(f.name))
		if err != nil {
			return nil, within(f.name, err)
		}
		fields[f.key] = converted
	}
	return fields, nil
}

func (c *converter) field(f *field, v *value) (any, error) {
	switch {
	case v != nil:
		return c.convert(f.typ, v)
	case f.defaultValue != nil:
		outer := c.notation
		c.notation = defaultNotation
		converted, err := c.convert(f.typ, f.defaultValue)
		c.notation = outer
		if err != nil && !isFinal(err) && outer != defaultNotation {
			err = fmt.Errorf("it is missing, and its default cannot be used: %w", err)
		}
		return converted, err
	case f.typ.kind == kindNull || f.typ.branchByKey[string(kindNull)] != nil:
		c.budget -= 4 * valueCost
		return nil, nil
	}
	return nil, errors.New("it is missing and has no default")
}

var errAmbiguous = errors.New("the value's branch of the union is not known")

// isFinal reports whether an error ends the search for a union's branch.
func isFinal(err error) bool {
	return errors.Is(err, errExpansion) || errors.Is(err, errDepth) || errors.Is(err, errAmbiguous)
}

// union takes the first branch that accepts the value. An object such as {"int":3} may be a tagged value, a map or a record, and
// the notation decides which is tried first.
func (c *converter) union(n *node, v *value) (any, error) {
	var tagged *node
	if len(v.keys) == 1 && c.notation != defaultNotation {
		tagged = c.taggedBranch(n, v.keys[0])
	}
	var failure error = mismatch{n, v}
	try := func(branch *node, v *value) (any, bool) {
		converted, err := c.convert(branch, v)
		if err == nil && branch.kind != kindNull {
			return map[string]any{libraryName(branch): converted}, true
		}
		// The error to report is that of the branch which got furthest.
		if err != nil && (isFinal(err) || progress(err) > progress(failure)) {
			failure = err
		}
		return nil, err == nil
	}
	if tagged != nil && c.notation == avroNotation {
		if converted, ok := try(tagged, v.items[0]); ok {
			return converted, nil
		}
	}
	c.budget -= len(n.branches)
	branches := branchesFor(n, v, c.notation)
	for i, branch := range branches {
		if isFinal(failure) {
			return nil, failure
		}
		if converted, ok := try(branch, v); ok {
			return converted, c.checkOnlyBranch(branch, branches[i+1:], v)
		}
	}
	if isFinal(failure) {
		return nil, failure
	}
	if tagged != nil && c.notation == plainNotation {
		if converted, ok := try(tagged, v.items[0]); ok {
			return converted, nil
		}
	}
	return nil, failure
}

// checkOnlyBranch implements Options.Unambiguous. A number has the same value in every branch that it fits.
func (c *converter) checkOnlyBranch(chosen *node, others []*node, v *value) error {
	if !c.unambiguous || c.notation == defaultNotation || v.is(jsonNumber) {
		return nil
	}
	for _, other := range others {
		if _, err := c.convert(other, v); err == nil {
			return fmt.Errorf(`%w: it fits both %s and %s; name one, as in {%q: ...}`, errAmbiguous, chosen, other, other.label())
		} else if isFinal(err) {
			return err
		}
	}
	return nil
}

// taggedBranch finds a branch by its full name, or else by its simple name.
func (c *converter) taggedBranch(n *node, tag string) *node {
	if branch := n.branchByLabel[tag]; branch != nil {
		return branch
	}
	c.budget -= len(n.branches)
	if i := slices.IndexFunc(n.branches, func(b *node) bool { return b.kind.named() && b.name.simple == tag }); i >= 0 {
		return n.branches[i]
	}
	return nil
}

// progress ranks errors by how much of the value was accepted.
func progress(err error) int {
	switch err := err.(type) {
	case mismatch:
		if err.want.kind == kindEnum && err.got.is(jsonString) {
			return 1
		}
		return 0
	case *valueError:
		return 1 + len(err.fields)
	}
	return 1
}
