package avro

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"

	"millrace/internal/format/decimal"
	"millrace/internal/format/document"
)

// isFinal reports whether an error ends the search for a union's branch.
func isFinal(err error) bool {
	if located, ok := err.(*valueError); ok {
		err = located.cause
	}
	return err == errExpansion || err == errDepth || err == errManyDefaults
}

// union writes a value, and returns its branch (decision 158). An object such as {"int":3} is the branch that it names,
// if that accepts its member. Avro's notation has only this form.
func (e *encoder) union(n *node, v document.Value) (int, error) {
	e.budget -= len(n.branches)
	if e.notation == avroNotation && v.Kind() != document.Null {
		at, err := e.tagged(n, v, errPlain)
		if err == nil && !e.noted.showsAvro { // it counts only if the whole value is valid
			e.noted.showsAvro = e.needsNoName(n, at, v.First().Next())
		}
		return at, err
	}
	takesFirst := e.firstBranch || e.notation == defaultNotation
	var failure error
	if !takesFirst {
		at, err := e.tagged(n, v, nil)
		if at >= 0 || isFinal(err) {
			return at, err
		}
		failure = err
	}
	var buffer [8]int
	at, err := e.choose(n, e.candidates(buffer[:0], n, v, takesFirst), v, !takesFirst && v.Kind() == document.Object)
	if at >= 0 || isFinal(err) {
		return at, err
	}
	if takesFirst && e.notation == plainNotation {
		if at, failure = e.tagged(n, v, nil); at >= 0 || isFinal(failure) {
			return at, failure
		}
	}
	if err = furthest(err, failure); progress(err) == 0 {
		return -1, mismatch{n, v}
	}
	return -1, err
}

// needsNoName reports whether a value would certainly reach its branch without that branch's name. Only such a name
// shows Avro's notation, because plain JSON has the others too.
func (e *encoder) needsNoName(union *node, branch int, v document.Value) bool {
	var buffer [8]int
	candidates := e.candidates(buffer[:0], union, v, false)
	if len(candidates) == 0 || candidates[0] != branch {
		return false
	}
	return v.Kind() != document.Object || (len(candidates) == 1 && len(union.appendTagged(buffer[:0], v)) == 0)
}

// furthest returns the error of the branch that has accepted more of the value, or else the first that is not nil.
func furthest(first, second error) error {
	if first == nil || progress(second) > progress(first) {
		return second
	}
	return first
}

// tagged writes an object's only member as the branch that it names. It returns untagged if there is no such branch.
func (e *encoder) tagged(union *node, v document.Value, untagged error) (int, error) {
	var buffer [2]int
	named := union.appendTagged(buffer[:0], v)
	if len(named) == 0 {
		return -1, untagged
	}
	return e.choose(union, named, v.First().Next(), true)
}

// appendTagged lists the branches of a union that a value names, which must be an object with one member.
func (n *node) appendTagged(named []int, v document.Value) []int {
	if v.Kind() != document.Object || v.First() == v.Next() || v.First().Next().Next() != v.Next() {
		return named
	}
	return n.appendNamed(named, v.First().Unquoted())
}

// appendNamed lists the branch of a union with a full name, or else those with such a simple name.
func (n *node) appendNamed(named []int, name []byte) []int {
	if branch := n.branchByLabel[string(name)]; branch != nil {
		return append(named, slices.Index(n.branches, branch))
	}
	for i, b := range n.branches {
		if b.kind.named() && b.name.simple == string(name) {
			named = append(named, i)
		}
	}
	return named
}

// choose writes a value as the first candidate that accepts it, and returns that, or -1. With unique, it objects if
// another candidate accepts it too.
func (e *encoder) choose(union *node, candidates []int, v document.Value, unique bool) (_ int, failure error) {
	for i, at := range candidates {
		switch err := e.branch(union, at, v); {
		case isFinal(err):
			return -1, err
		case err != nil:
			failure = furthest(failure, err)
		case unique:
			return at, e.objectToRival(union, candidates[i:], v)
		default:
			return at, nil
		}
	}
	return -1, failure
}

// branch writes a value as one of a union's branches, or else nothing.
func (e *encoder) branch(union *node, at int, v document.Value) error {
	start, before := len(e.out), e.noted
	e.long(int64(at))
	err := e.value(union.branches[at], v)
	if err != nil {
		e.out, e.noted = e.out[:start], before
	}
	return err
}

// objectToRival notes a refusal if another candidate than the first accepts a value. It returns only final errors.
func (e *encoder) objectToRival(union *node, candidates []int, v document.Value) error {
	for i := 1; i < len(candidates) && e.noted.refusal == nil; i++ {
		end := len(e.out)
		err := e.branch(union, candidates[i], v)
		if isFinal(err) {
			return err
		}
		if err == nil {
			e.out = e.out[:end]
			e.noted.refusal = &objection{v, ambiguity{union.branches[candidates[0]], union.branches[candidates[i]]}}
		}
	}
	return nil
}

// ambiguity is a value that fits two branches.
type ambiguity struct{ first, second *node }

func (a ambiguity) Error() string {
	return fmt.Sprintf("the value fits both %s and %s of its union; name the branch, as in {%s: ...} or {%s: ...}",
		a.first, a.second, quote(a.first.label()), quote(a.second.label()))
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

// candidates lists the branches that may accept a value, in the order in which to try them. A default belongs to the
// first branch that accepts it.
func (e *encoder) candidates(list []int, union *node, v document.Value, takesFirst bool) []int {
	for i, branch := range union.branches {
		if mayAccept(branch, v.Kind()) {
			list = append(list, i)
		}
	}
	switch got := v.Kind(); {
	case len(list) < 2 || e.notation == defaultNotation:
	case got == document.Number:
		sortByDistortion(list, union, v.Raw())
	case got == document.String && !takesFirst:
		putTextFirst(list, union)
	case got == document.Object:
		fitting := slices.DeleteFunc(slices.Clone(list), func(i int) bool { return !e.mayFit(union.branches[i], v) })
		if len(fitting) > 0 { // otherwise each branch is tried for its error
			return fitting
		}
	}
	return list
}

// sortByDistortion puts the branches first that change a number least.
func sortByDistortion(candidates []int, union *node, number []byte) {
	hasDecimal := slices.ContainsFunc(candidates, func(i int) bool { return union.branches[i].logical.precision > 0 })
	slices.SortStableFunc(candidates, func(a, b int) int {
		return distortion(union.branches[a].kind, number, hasDecimal) -
			distortion(union.branches[b].kind, number, hasDecimal)
	})
}

// putTextFirst moves bytes, fixed, decimals and floats behind the branch string, if the union has that.
func putTextFirst(candidates []int, union *node) {
	if union.branchByLabel[string(kindString)] == nil {
		return
	}
	rank := func(i int) int {
		switch union.branches[i].kind {
		case kindBytes, kindFixed, kindFloat, kindDouble:
			return 1
		}
		return 0
	}
	slices.SortStableFunc(candidates, func(a, b int) int { return rank(a) - rank(b) })
}

// mayFit compares an object with a record's own fields, without those further inside. Trying each record in full would
// take time that doubles with each level of a recursive schema.
func (e *encoder) mayFit(n *node, object document.Value) bool {
	if n.kind != kindRecord {
		return true
	}
	missing := 0
	for name, end := object.First(), object.Next(); name != end; name = name.Next().Next() {
		e.budget -= valueCost + len(name.Raw())
		f, v := n.fieldByName[string(name.Unquoted())], name.Next()
		switch {
		case f == nil, f.typ.kind != kindUnion && !mayAccept(f.typ, v.Kind()):
			return false
		case f.typ.kind == kindEnum:
			e.budget -= len(v.Raw())
			if !f.typ.hasSymbol(string(v.Unquoted())) {
				return false
			}
		}
		if f.isRequired() {
			missing--
		}
	}
	e.budget -= len(n.fields)
	for _, f := range n.fields {
		if f.isRequired() {
			missing++
		}
	}
	return missing <= 0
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
