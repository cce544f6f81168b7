package avro

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"millrace/internal/format/decimal"
	"millrace/internal/format/document"
)

var errAmbiguous = errors.New("the value's branch of the union is not known")

// isFinal reports whether an error ends the search for a union's branch.
func isFinal(err error) bool {
	if located, ok := err.(*valueError); ok {
		err = located.cause
	}
	return err == errExpansion || err == errDepth || err == errManyDefaults || errors.Is(err, errAmbiguous)
}

// union takes the first branch that accepts the value. An object such as {"int":3} may be a tagged value, a map or a
// record. Avro's notation has only the first, and the plain one tries that last.
func (e *encoder) union(n *node, v document.Value) error {
	e.budget -= len(n.branches)
	if e.notation == avroNotation && v.Kind() != document.Null {
		if tagged := taggedBranch(n, v); tagged >= 0 {
			return e.branch(n, tagged, v.First().Next())
		}
		return errPlain
	}
	var failure error
	// The error to report is that of the branch which got furthest.
	fail := func(err error) {
		if progress(err) > progress(failure) {
			failure = err
		}
	}
	var buffer [8]int
	candidates := appendCandidates(buffer[:0], n, v, e.notation)
	for i, at := range candidates {
		switch err := e.branch(n, at, v); {
		case err == nil:
			return e.checkOnlyBranch(n, candidates[i:], v)
		case isFinal(err):
			return err
		default:
			fail(err)
		}
	}
	if tagged := taggedBranch(n, v); tagged >= 0 && e.notation == plainNotation {
		err := e.branch(n, tagged, v.First().Next())
		if err == nil || isFinal(err) {
			return err
		}
		fail(err)
	}
	if failure == nil {
		return mismatch{n, v}
	}
	return failure
}

// branch writes a value as one of a union's branches, or else nothing.
func (e *encoder) branch(union *node, at int, v document.Value) error {
	start := len(e.out)
	e.long(int64(at))
	err := e.value(union.branches[at], v)
	if err != nil {
		e.out = e.out[:start]
	}
	return err
}

// checkOnlyBranch implements Options.Unambiguous for the first candidate. A number has the same value in every branch
// that it fits.
func (e *encoder) checkOnlyBranch(union *node, candidates []int, v document.Value) error {
	if !e.unambiguous || e.notation == defaultNotation || v.Kind() == document.Number {
		return nil
	}
	for _, at := range candidates[1:] {
		chosen, other := union.branches[candidates[0]], union.branches[at]
		if err := e.branch(union, at, v); err == nil {
			return fmt.Errorf(`%w: it fits both %s and %s; name one, as in {%q: ...}`,
				errAmbiguous, chosen, other, other.label())
		} else if isFinal(err) {
			return err
		}
	}
	return nil
}

// taggedBranch returns the branch that an object's only member names in full, or else by its simple name, or -1.
func taggedBranch(union *node, v document.Value) int {
	if v.Kind() != document.Object || v.First() == v.Next() || v.First().Next().Next() != v.Next() {
		return -1
	}
	tag := v.First().Unquoted()
	if branch := union.branchByLabel[string(tag)]; branch != nil {
		return slices.Index(union.branches, branch)
	}
	return slices.IndexFunc(union.branches, func(b *node) bool {
		return b.kind.named() && b.name.simple == string(tag)
	})
}

// progress ranks errors by how much of the value was accepted.
func progress(err error) int {
	switch err := err.(type) {
	case nil:
		return 0
	case mismatch:
		if err.want.kind == kindEnum && err.got.Kind() == document.String {
			return 1
		}
		return 0
	case *valueError:
		return 1 + len(err.fields)
	}
	return 1
}

// appendCandidates lists the branches that may accept a value, in the order in which to try them: for a number, those
// that change it least come first. A default belongs to the first branch that accepts it.
func appendCandidates(candidates []int, union *node, v document.Value, how notation) []int {
	for i, branch := range union.branches {
		if mayAccept(branch, v.Kind()) {
			candidates = append(candidates, i)
		}
	}
	if len(candidates) > 1 && v.Kind() == document.Number && how != defaultNotation {
		hasDecimal := slices.ContainsFunc(candidates, func(i int) bool {
			return union.branches[i].logical.precision > 0
		})
		slices.SortStableFunc(candidates, func(a, b int) int {
			return distortion(union.branches[a].kind, v.Raw(), hasDecimal) -
				distortion(union.branches[b].kind, v.Raw(), hasDecimal)
		})
	}
	return candidates
}

func mayAccept(n *node, got document.Kind) bool {
	switch n.kind {
	case kindNull:
		return got == document.Null
	case kindBoolean:
		return got == document.True || got == document.False
	case kindInt, kindLong:
		return got == document.Number || (got == document.String && n.logical.layout != "")
	case kindFloat, kindDouble:
		return got == document.Number || got == document.String
	case kindBytes, kindFixed:
		return got == document.String || (got == document.Number && n.logical.precision > 0)
	case kindRecord, kindMap:
		return got == document.Object
	case kindArray:
		return got == document.Array
	}
	return got == document.String
}

// distortion is 0 if a type keeps a number as it is written, 1 if it keeps its value, and higher the more it rounds. A
// double's rounding of a fraction counts only beside a decimal, since no other type would do better.
func distortion(k kind, number []byte, hasDecimal bool) int {
	isInteger := !bytes.ContainsAny(number, ".eE")
	const exactDigits = 6 // of a float
	switch {
	case (k == kindInt || k == kindLong) && !isInteger:
		return 1
	case k != kindFloat && k != kindDouble, isInteger && len(number) <= exactDigits:
		return 0
	}
	var buffer [32]byte
	double, _ := strconv.ParseFloat(string(number), 64) // a number out of range is refused when the branch is tried
	rounds := false
	if isInteger {
		rounds = !bytes.Equal(strconv.AppendFloat(buffer[:0], double, 'f', 0, 64), number)
	} else if hasDecimal {
		written, _ := decimal.Parse(number, new(decimal.Buffer))
		kept, _ := decimal.Parse(strconv.AppendFloat(buffer[:0], double, 'e', -1, 64), new(decimal.Buffer))
		rounds = written.Compare(kept) != 0
	}
	if k == kindFloat {
		printed, _ := strconv.ParseFloat(string(strconv.AppendFloat(buffer[:0], double, 'g', -1, 32)), 64)
		if rounds || printed != double {
			return 3
		}
	} else if rounds {
		return 2
	}
	return 0
}
