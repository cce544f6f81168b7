package avro

import (
	"math/big"
	"slices"
	"strconv"
	"strings"
)

// wholeNumber returns the digits of a JSON number without a fractional part, such as 1, 1.0 or 1e3, and otherwise "".
func wholeNumber(v *value) string {
	const maxLength = 64
	if v.isInteger() {
		return v.text
	}
	if !v.is(jsonNumber) || len(v.text) > maxLength {
		return ""
	}
	// Exact arithmetic takes memory in proportion to the exponent.
	_, exponent, _ := strings.Cut(strings.ToLower(v.text), "e")
	if len(strings.TrimLeft(exponent, "+-0")) > 2 {
		return ""
	}
	if exact, ok := new(big.Rat).SetString(v.text); ok && exact.IsInt() {
		return exact.Num().String()
	}
	return ""
}

// branchesFor returns a union's branches in the order in which to try them: for a number, those that change it least come first.
// A default belongs to the first branch that accepts it.
func branchesFor(union *node, v *value, written notation) []*node {
	nullable := len(union.branches) == 2 && union.branchByKey[string(kindNull)] != nil
	if !v.is(jsonNumber) || nullable || written == defaultNotation {
		return union.branches
	}
	var ranked [4][]*node
	for _, branch := range union.branches {
		if branch.kind.primitive() || branch.logical.name != "" {
			rank := distortion(branch.kind, v)
			ranked[rank] = append(ranked[rank], branch)
		}
	}
	return slices.Concat(ranked[:]...)
}

// distortion is 0 if a type keeps a number as it is written, 1 if it keeps its value, and higher the more it rounds.
func distortion(k kind, v *value) int {
	double, _ := strconv.ParseFloat(v.text, 64) // a number out of range is refused when the branch is tried
	roundsInteger := v.isInteger() && strconv.FormatFloat(double, 'f', 0, 64) != v.text
	switch {
	case (k == kindInt || k == kindLong) && !v.isInteger():
		return 1
	case k == kindDouble && roundsInteger:
		return 2
	case k == kindFloat:
		if printed, _ := strconv.ParseFloat(strconv.FormatFloat(double, 'g', -1, 32), 64); printed != double || roundsInteger {
			return 3
		}
	}
	return 0
}
