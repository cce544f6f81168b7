package jsonschema

import (
	"slices"
	"strconv"
	"sync"

	lib "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"

	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

const (
	// maxReasons limits the errors that an explanation keeps, each with a copy of its path.
	maxReasons = 1000
	// maxApplied limits the subschemas that are being applied at once, and so the stack.
	maxApplied = 50_000
	// keptEntries limits the stacks of a validator that is used again.
	keptEntries = 16 << 10
)

var validators = sync.Pool{New: func() any { return new(validator) }}

// validator applies rules to one record. Its methods report whether the value is valid.
type validator struct {
	meter
	applied int
	// references are the targets of the references that are being followed. Those from sameValue on apply to the
	// current value.
	references []*rule
	sameValue  int
	// scope has the resources that are being applied, for dynamic references.
	scope []*resource
	// present and nested are stacks for the open objects.
	present []bool
	nested  []nestedMember
	key     []byte

	// explains makes it go on after an invalid member or item, and collect the reasons.
	explains bool
	path     []string
	reasons  []*lib.ValidationError
	// kept counts the reasons with their causes.
	kept int
}

// evaluated marks the members or items of a value, by position, to which a keyword has applied. It is nil unless
// unevaluatedProperties or unevaluatedItems needs it.
type evaluated []bool

func (e evaluated) mark(i int) {
	if e != nil {
		e[i] = true
	}
}

func newValidator() *validator { return validators.Get().(*validator) }

func (v *validator) release() {
	if cap(v.references)+cap(v.present)+cap(v.nested)+cap(v.key) <= keptEntries {
		*v = validator{references: v.references[:0], present: v.present[:0], nested: v.nested[:0], key: v.key}
		validators.Put(v)
	}
}

// fail notes why the current value is invalid, and returns false.
func (v *validator) fail(why func() lib.ErrorKind) bool {
	if v.explains && v.kept < maxReasons {
		v.charge(0, workPerCheck/16)
		v.kept++
		v.reasons = append(v.reasons, &lib.ValidationError{InstanceLocation: slices.Clone(v.path), ErrorKind: why()})
	}
	return false
}

// group makes the reasons from a position on the causes of one.
func (v *validator) group(from int, why lib.ErrorKind) {
	if len(v.reasons) > from {
		causes := slices.Clone(v.reasons[from:])
		grouped := &lib.ValidationError{InstanceLocation: slices.Clone(v.path), ErrorKind: why, Causes: causes}
		v.reasons = append(v.reasons[:from], grouped)
	}
}

// quietly runs a check whose failure is no reason by itself.
func (v *validator) quietly(check func() bool) bool {
	explains := v.explains
	v.explains = false
	valid := check()
	v.explains = explains
	return valid
}

// check applies a rule to a value, and marks what it has evaluated.
func (v *validator) check(r *rule, x document.Value, seen evaluated) bool {
	v.charge(1, 0)
	switch {
	case r.never:
		return v.fail(func() lib.ErrorKind { return &kind.FalseSchema{} })
	case !v.hasType(r.types, x):
		return v.fail(func() lib.ErrorKind { return wrongType(r, x) })
	case r.allowed != nil && !v.isAllowed(r, x):
		return v.fail(func() lib.ErrorKind { return &kind.Format{Got: shown(x), Err: &enumError{r.values}} })
	case r.ref == nil && !r.combines && r.resource == nil:
		return v.keywords(r, x, seen)
	}
	if v.applied++; v.applied > maxApplied {
		panic(exhausted{errTooComplex})
	}
	outer := len(v.scope)
	if r.resource != nil && (outer == 0 || v.scope[outer-1] != r.resource) {
		v.scope = append(v.scope, r.resource)
	}
	if seen == nil && r.unevaluatedFor(x) != nil {
		seen = v.noneEvaluated(x)
	}
	valid := r.ref == nil || v.follow(r.ref, x, seen)
	if r.ref == nil || r.source.DraftVersion >= 2019 {
		valid = valid && v.keywords(r, x, seen) && (!r.combines || v.combinators(r, x, seen))
	}
	v.scope = v.scope[:outer]
	v.applied--
	return valid
}

// keywords applies those for the value's type.
func (v *validator) keywords(r *rule, x document.Value, seen evaluated) bool {
	switch x.Kind() {
	case document.Object:
		return r.object == nil || v.object(r, x, seen)
	case document.Array:
		return r.array == nil || v.array(r, x, seen)
	case document.String:
		return v.string(r.source, x)
	case document.Number:
		return r.bounds == nil || v.number(r.bounds, x)
	}
	return true
}

// child applies a rule to a member or an item. Its name is zero for an item.
func (v *validator) child(r *rule, x, name document.Value, position int) bool {
	outer, explains := v.sameValue, v.explains
	v.sameValue = len(v.references)
	if explains && name == (document.Value{}) {
		v.path = append(v.path, strconv.Itoa(position))
	} else if explains {
		v.path = append(v.path, clip(string(name.Unquoted()), schema.MaxNameBytes))
	}
	valid := v.check(r, x, nil)
	if explains {
		v.path = v.path[:len(v.path)-1]
	}
	v.sameValue = outer
	return valid
}

// inPlace applies a further rule to the same value. What it has evaluated counts only if it accepts the value.
func (v *validator) inPlace(r *rule, x document.Value, seen evaluated) bool {
	if seen == nil {
		return v.check(r, x, nil)
	}
	own := v.noneEvaluated(x)
	if !v.check(r, x, own) {
		return false
	}
	for i, marked := range own {
		seen[i] = seen[i] || marked
	}
	return true
}

func (v *validator) noneEvaluated(x document.Value) evaluated {
	count := countChildren(x)
	v.charge(count, 0)
	return make(evaluated, count)
}

func countChildren(x document.Value) (count int) {
	for child, end := x.First(), x.Next(); child != end; child = child.Next() {
		count++
	}
	if x.Kind() == document.Object {
		return count / 2
	}
	return count
}

// follow applies the target of a reference.
func (v *validator) follow(target *rule, x document.Value, seen evaluated) bool {
	v.charge(0, len(v.references)-v.sameValue)
	if slices.Contains(v.references[v.sameValue:], target) {
		return v.fail(func() lib.ErrorKind { return &kind.RefCycle{} })
	}
	v.references = append(v.references, target)
	valid := v.inPlace(target, x, seen)
	v.references = v.references[:len(v.references)-1]
	return valid
}

// recursiveTarget resolves $recursiveRef, and dynamicTarget $dynamicRef, to the outermost resource with the anchor.
func (v *validator) recursiveTarget(static *rule) *rule {
	v.charge(0, len(v.scope))
	for _, outer := range v.scope {
		if static.source.RecursiveAnchor && outer.root.source.RecursiveAnchor {
			return outer.root
		}
	}
	return static
}

func (v *validator) dynamicTarget(static *rule, anchor string) *rule {
	v.charge(0, len(v.scope))
	for _, outer := range v.scope {
		if target := outer.anchors[anchor]; target != nil && static.source.DynamicAnchor == anchor {
			return target
		}
	}
	return static
}

func (v *validator) combinators(r *rule, x document.Value, seen evaluated) bool {
	switch {
	case r.recursiveRef != nil && !v.follow(v.recursiveTarget(r.recursiveRef), x, seen):
		return false
	case r.dynamicRef != nil && !v.follow(v.dynamicTarget(r.dynamicRef, r.source.DynamicRef.Anchor), x, seen):
		return false
	case r.not != nil && v.quietly(func() bool { return v.check(r.not, x, nil) }):
		return v.fail(func() lib.ErrorKind { return &kind.Not{} })
	case slices.ContainsFunc(r.allOf, func(part *rule) bool { return !v.inPlace(part, x, seen) }):
		return false
	case r.anyOf != nil && !v.alternatives(r.anyOf, x, seen, false):
		return false
	case r.oneOf != nil && !v.alternatives(r.oneOf, x, seen, true):
		return false
	}
	if r.condition != nil {
		branch := r.otherwise
		if v.quietly(func() bool { return v.inPlace(r.condition, x, seen) }) {
			branch = r.then
		}
		if branch != nil && !v.inPlace(branch, x, seen) {
			return false
		}
	}
	return r.unevaluatedFor(x) == nil || v.unevaluated(r.unevaluatedFor(x), x, seen)
}

// alternatives applies anyOf, or oneOf if only one may match.
func (v *validator) alternatives(parts []*rule, x document.Value, seen evaluated, onlyOne bool) bool {
	reasons, kept, matched := len(v.reasons), v.kept, -1
	for i, part := range parts {
		from := len(v.reasons)
		if matched < 0 && v.inPlace(part, x, seen) {
			matched, v.reasons, v.kept = i, v.reasons[:reasons], kept
		} else if matched < 0 && len(v.reasons) > from+1 {
			v.group(from, &kind.Group{})
		} else if matched >= 0 && v.quietly(func() bool { return v.inPlace(part, x, seen) }) && onlyOne {
			return v.fail(func() lib.ErrorKind { return &kind.OneOf{Subschemas: []int{matched, i}} })
		}
		if matched >= 0 && !onlyOne && seen == nil {
			break
		}
	}
	if matched < 0 && v.explains {
		v.group(reasons, &kind.AnyOf{})
	}
	return matched >= 0
}

// unevaluatedFor returns the rule for the members or items of a value that no other keyword has evaluated, or nil.
func (r *rule) unevaluatedFor(x document.Value) *rule {
	switch x.Kind() {
	case document.Object:
		return r.unevaluatedProperties
	case document.Array:
		return r.unevaluatedItems
	}
	return nil
}

func (v *validator) unevaluated(r *rule, x document.Value, seen evaluated) bool {
	valid, end := true, x.Next()
	for i, child := 0, x.First(); child != end && (valid || v.explains); i, child = i+1, child.Next() {
		if x.Kind() == document.Object {
			valid = (seen[i] || v.member(r, child, end)) && valid
			child = child.Next()
		} else {
			valid = (seen[i] || v.child(r, child, document.Value{}, i)) && valid
		}
		seen[i] = true
	}
	return valid
}
