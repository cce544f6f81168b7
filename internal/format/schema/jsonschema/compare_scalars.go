package jsonschema

import (
	"math/big"

	lib "github.com/santhosh-tekuri/jsonschema/v6"
)

// The directions of a limit.
const (
	lower = -1
	upper = 1
)

// limit reports a limit of the reader that the writer lacks, or that is tighter than the writer's.
func (f *findings) limit(path, keyword, kind string, direction int, r, w *big.Rat) {
	switch {
	case r == nil:
	case w == nil:
		f.add(kind+"_ADDED", path+"/"+keyword, "The reader's schema has %s %s, and the writer's has none. Remove it.", keyword, digitsOf(r))
	case w.Cmp(r) == direction && direction == upper:
		f.add(kind+"_DECREASED", path+"/"+keyword, "The reader's %s is %s, below the writer's %s. It can only be raised.", keyword, digitsOf(r), digitsOf(w))
	case w.Cmp(r) == direction:
		f.add(kind+"_INCREASED", path+"/"+keyword, "The reader's %s is %s, above the writer's %s. It can only be lowered.", keyword, digitsOf(r), digitsOf(w))
	}
}

// count is limit for lengths and numbers of items.
func (f *findings) count(path, keyword, kind string, direction int, r, w *int) {
	exact := func(n *int) *big.Rat {
		if n == nil {
			return nil
		}
		return big.NewRat(int64(*n), 1)
	}
	if r != nil && (direction == upper || *r > 0) {
		f.limit(path, keyword, kind, direction, exact(r), exact(w))
	}
}

func (f *findings) compareStrings(path string, r, w *lib.Schema) {
	f.count(path, "maxLength", "MAX_LENGTH", upper, r.MaxLength, w.MaxLength)
	f.count(path, "minLength", "MIN_LENGTH", lower, r.MinLength, w.MinLength)
	switch {
	case r.Pattern == nil:
	case w.Pattern == nil:
		f.add("PATTERN_ADDED", path+"/pattern", "The reader's schema has the pattern %s, and the writer's has none. Remove it.", show(r.Pattern.String()))
	case r.Pattern.String() != w.Pattern.String():
		f.add("PATTERN_CHANGED", path+"/pattern", "The reader's pattern %s differs from the writer's %s. Keep the pattern, or remove it.",
			show(r.Pattern.String()), show(w.Pattern.String()))
	}
}

func (f *findings) compareNumbers(path string, r, w *lib.Schema, integers bool) {
	// The writer may ensure an inclusive limit with an exclusive one, and the reverse.
	if r.Maximum != nil && (w.ExclusiveMaximum == nil || w.ExclusiveMaximum.Cmp(r.Maximum) > 0) {
		f.limit(path, "maximum", "MAXIMUM", upper, r.Maximum, w.Maximum)
	}
	if r.Minimum != nil && (w.ExclusiveMinimum == nil || w.ExclusiveMinimum.Cmp(r.Minimum) < 0) {
		f.limit(path, "minimum", "MINIMUM", lower, r.Minimum, w.Minimum)
	}
	if r.ExclusiveMaximum != nil && (w.Maximum == nil || w.Maximum.Cmp(r.ExclusiveMaximum) >= 0) {
		f.limit(path, "exclusiveMaximum", "EXCLUSIVE_MAXIMUM", upper, r.ExclusiveMaximum, w.ExclusiveMaximum)
	}
	if r.ExclusiveMinimum != nil && (w.Minimum == nil || w.Minimum.Cmp(r.ExclusiveMinimum) <= 0) {
		f.limit(path, "exclusiveMinimum", "EXCLUSIVE_MINIMUM", lower, r.ExclusiveMinimum, w.ExclusiveMinimum)
	}
	divides := func(a, b *big.Rat) bool { return a.Sign() != 0 && new(big.Rat).Quo(b, a).IsInt() }
	switch {
	case r.MultipleOf == nil || (integers && divides(r.MultipleOf, big.NewRat(1, 1))):
	case w.MultipleOf == nil:
		f.add("MULTIPLE_OF_ADDED", path+"/multipleOf", "The reader's schema has multipleOf %s, and the writer's has none. Remove it.", digitsOf(r.MultipleOf))
	case !divides(r.MultipleOf, w.MultipleOf):
		kind := "MULTIPLE_OF_CHANGED"
		if divides(w.MultipleOf, r.MultipleOf) {
			kind = "MULTIPLE_OF_EXPANDED"
		}
		f.add(kind, path+"/multipleOf", "The reader's multipleOf is %s. Use a divisor of the writer's %s.", digitsOf(r.MultipleOf), digitsOf(w.MultipleOf))
	}
}
