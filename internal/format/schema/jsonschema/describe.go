package jsonschema

import (
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	lib "github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/santhosh-tekuri/jsonschema/v6/kind"
)

// describe summarizes the library's tree of errors in one line: the first few causes, each with the path of its value.
func describe(e *lib.ValidationError, path func([]string) string) string {
	const most = 3
	causes := rootCauses(e)
	// The library visits properties in random order.
	slices.SortStableFunc(causes, func(a, b *lib.ValidationError) int { return slices.Compare(a.InstanceLocation, b.InstanceLocation) })
	var lines []string
	for _, cause := range causes[:min(len(causes), most)] {
		lines = append(lines, clip(path(cause.InstanceLocation), 300)+": "+clip(reason(cause), 400))
	}
	lines = slices.Compact(lines)
	if len(causes) > most {
		lines = append(lines, fmt.Sprintf("and %d more", len(causes)-most))
	}
	return strings.Join(lines, "; ")
}

// rootCauses returns the leaves of an error. Of a union's alternatives it follows the one that the value was probably meant for.
func rootCauses(e *lib.ValidationError) []*lib.ValidationError {
	var causes []*lib.ValidationError
	switch e.ErrorKind.(type) {
	case *kind.Schema, *kind.Group, *kind.Reference, *kind.AllOf:
		for _, cause := range e.Causes {
			causes = append(causes, rootCauses(cause)...)
		}
	case *kind.AnyOf, *kind.OneOf:
		var wrongType kind.Type
		for _, alternative := range e.Causes {
			leaves := rootCauses(alternative)
			if t, ok := leaves[0].ErrorKind.(*kind.Type); ok && len(leaves[0].InstanceLocation) == len(e.InstanceLocation) {
				wrongType.Got, wrongType.Want = t.Got, append(wrongType.Want, t.Want...)
			} else if causes == nil || distance(leaves) < distance(causes) {
				causes = leaves
			}
		}
		if causes == nil && wrongType.Got != "" {
			slices.Sort(wrongType.Want)
			wrongType.Want = slices.Compact(wrongType.Want)
			return []*lib.ValidationError{{InstanceLocation: e.InstanceLocation, ErrorKind: &wrongType}}
		}
	}
	if causes == nil {
		return []*lib.ValidationError{e}
	}
	return causes
}

// distance is how badly an alternative fits. A wrong constant counts most, since it is usually the discriminator.
func distance(leaves []*lib.ValidationError) int {
	d := len(leaves)
	for _, leaf := range leaves {
		if f, ok := leaf.ErrorKind.(*kind.Format); ok && f.Want == "" {
			d += 10
		}
	}
	return d
}

func reason(e *lib.ValidationError) string {
	switch k := e.ErrorKind.(type) {
	case *kind.Type:
		return fmt.Sprintf("got %s, want %s", k.Got, strings.Join(k.Want, " or "))
	case *kind.Format: // also the validator's kind for enum and const
		return fmt.Sprintf("got %s, but %v", show(k.Got), k.Err)
	case *kind.Enum:
		return fmt.Sprintf("got %s, but %v", show(k.Got), &enumError{k.Want})
	case *kind.Pattern:
		return fmt.Sprintf("%s does not match the pattern %s", show(k.Got), show(k.Want))
	case *kind.Required:
		return "missing required property " + showAll(k.Missing)
	case *kind.AdditionalProperties:
		slices.Sort(k.Properties)
		return "the schema does not allow the property " + showAll(k.Properties)
	case *kind.Minimum:
		return fmt.Sprintf("got %s, but the minimum is %s", digitsOf(k.Got), digitsOf(k.Want))
	case *kind.Maximum:
		return fmt.Sprintf("got %s, but the maximum is %s", digitsOf(k.Got), digitsOf(k.Want))
	case *kind.FalseSchema:
		return "the schema allows no value here"
	case *kind.Not:
		return `the value matches the schema under "not"`
	case *kind.RefCycle:
		return "the schema refers to itself without descending into the value"
	}
	text := (&lib.ValidationError{ErrorKind: e.ErrorKind}).Error()
	return strings.TrimPrefix(text, "at '': ")
}

func digitsOf(r *big.Rat) string {
	digits, _ := r.FloatPrec()
	return clip(r.FloatString(digits), 80)
}

// jsonPath formats the location of a value, such as $.items[0].price.
func jsonPath(tokens []string) string {
	var path strings.Builder
	path.WriteString("$")
	for _, token := range tokens {
		special := func(r rune) bool {
			return !(r == '_' || ('0' <= r && r <= '9') || ('a' <= r && r <= 'z') || ('A' <= r && r <= 'Z'))
		}
		if _, err := strconv.ParseUint(token, 10, 32); err == nil {
			path.WriteString("[" + token + "]")
		} else if token == "" || strings.ContainsFunc(token, special) {
			path.WriteString("[" + show(token) + "]")
		} else {
			path.WriteString("." + token)
		}
	}
	return path.String()
}
