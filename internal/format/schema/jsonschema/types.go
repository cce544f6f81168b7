package jsonschema

import (
	"slices"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"

	"millrace/internal/format/schema"
)

// typeSet is a set of JSON types. Numbers are split in two, so that integer is a subset of number.
type typeSet uint8

const (
	nullType typeSet = 1 << iota
	booleanType
	integerType
	fractionType
	stringType
	arrayType
	objectType

	numberType = integerType | fractionType
	anyType    = objectType<<1 - 1
)

// typeNames is in the order of the bits.
var typeNames = [...]string{"null", "boolean", "integer", "number", "string", "array", "object"}

func typesNamed(names []string) (set typeSet) {
	for _, name := range names {
		set |= 1 << slices.Index(typeNames[:], name)
	}
	if set&fractionType != 0 {
		set |= integerType
	}
	return set
}

func (t typeSet) String() string {
	if t == anyType {
		return "any type"
	}
	if t&fractionType != 0 {
		t &^= integerType
	}
	var names []string
	for i, name := range typeNames {
		if t&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, " or ")
}

// limitedTypes returns the types that a subschema has keywords without subschemas for.
func limitedTypes(s *lib.Schema) (set typeSet) {
	if s.MinLength != nil || s.MaxLength != nil || s.Pattern != nil {
		set |= stringType
	}
	if s.Minimum != nil || s.Maximum != nil || s.ExclusiveMinimum != nil || s.ExclusiveMaximum != nil || s.MultipleOf != nil {
		set |= numberType
	}
	if s.MinItems != nil || s.MaxItems != nil || s.UniqueItems {
		set |= arrayType
	}
	if s.MinProperties != nil || s.MaxProperties != nil || len(s.Required) > 0 {
		set |= objectType
	}
	return set
}

// possibleTypes returns a superset of the types of a node's values, without following combinators.
func possibleTypes(n *node) typeSet {
	if n = n.resolved(); n == nil {
		return anyType
	}
	return n.types
}

// AcceptsArray implements schema.AcceptsArray.
func (s *parsed) AcceptsArray(schema.Options) bool { return mayBeArray(s.root, map[*node]bool{}) }

// mayBeArray is false if the types or constants of a node rule arrays out. known has the results so far, which are true
// within a cycle.
func mayBeArray(n *node, known map[*node]bool) bool {
	if may, ok := known[n]; ok || n == nil {
		return may || n == nil
	}
	known[n] = true
	may := func(part *node) bool { return mayBeArray(part, known) }
	isArray := func(v any) bool {
		_, ok := v.([]any)
		return ok
	}
	result := true
	switch n.form {
	case never:
		result = false
	case plain:
		result = n.types&arrayType != 0 && (!n.finite || slices.ContainsFunc(n.values, isArray))
	case allOf:
		result = !slices.ContainsFunc(n.parts, func(part *node) bool { return !may(part) })
	case anyOf, oneOf:
		result = slices.ContainsFunc(n.parts, may)
	case conditional:
		result = slices.ContainsFunc(n.parts[1:], may)
	}
	known[n] = result
	return result
}
