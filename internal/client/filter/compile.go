package filter

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
)

// evaluation computes the value of an expression.
type evaluation func(e *Evaluator) (value, error)

// term is a compiled expression.
type term struct {
	run evaluation
	// place is run with the result's place in the record. It is nil if the result has none.
	place placing
	// typ is as much as is known of the result's outermost type.
	typ *types.Type
	// constant is the result if that is the same for all records.
	constant value
}

func constant(v value, t *types.Type) term {
	return term{run: func(*Evaluator) (value, error) { return v, nil }, typ: t, constant: v}
}

// mayBe reports whether the result can be of a type. All numbers count as one type.
func (t term) mayBe(want *types.Type) bool {
	a, b := family(t.typ), family(want)
	return a == b || a == types.DynKind || b == types.DynKind
}

func family(t *types.Type) types.Kind {
	switch k := t.Kind(); k {
	case types.UintKind, types.DoubleKind:
		return types.IntKind
	case types.TypeParamKind:
		return types.DynKind
	default:
		return k
	}
}

// compiler visits each node of an expression once.
type compiler struct {
	text   []rune
	source *ast.SourceInfo
	// scope has the variables of the enclosing loops, and locals its greatest length.
	scope  []string
	locals int
	// patternSteps is what the constant regular expressions have cost to compile.
	patternSteps int
	// err is the first error.
	err error
}

// fail notes an error, and returns a term with which the compilation can go on.
func (c *compiler) fail(at ast.Expr, format string, args ...any) term {
	if c.err == nil {
		c.err = locate(c.source.GetStartLocation(at.ID()), fmt.Sprintf(format, args...))
	}
	return term{typ: types.DynType}
}

func (c *compiler) compile(x ast.Expr) term {
	switch x.Kind() {
	case ast.LiteralKind:
		return c.literal(x)
	case ast.IdentKind:
		return c.identifier(x)
	case ast.SelectKind:
		return c.selection(x)
	case ast.ListKind:
		return c.collection(x, x.AsList().Elements(), types.ListType)
	case ast.MapKind:
		var pairs []ast.Expr
		for _, entry := range x.AsMap().Entries() {
			pairs = append(pairs, entry.AsMapEntry().Key(), entry.AsMapEntry().Value())
		}
		return c.collection(x, pairs, types.MapType)
	case ast.CallKind:
		return c.call(x)
	}
	return c.fail(x, "a filter cannot build messages")
}

func (c *compiler) compileAll(list []ast.Expr) (terms []term) {
	for _, x := range list {
		terms = append(terms, c.compile(x))
	}
	return terms
}

var doubleSyntax = regexp.MustCompile(`^[0-9.]+([eE][-+]?[0-9]{1,3})?`)

// literal keeps the digits of a double, of which a decimal may have more than a double does.
func (c *compiler) literal(x ast.Expr) term {
	v := x.AsLiteral()
	double, ok := v.(types.Double)
	if !ok {
		return constant(v, v.Type().(*types.Type))
	}
	at, _ := c.source.GetOffsetRange(x.ID())
	digits := doubleSyntax.FindString(strings.TrimLeft(string(c.text[min(int(at.Start), len(c.text)):]), "- "))
	if double < 0 {
		digits = "-" + digits
	}
	parsed, err := strconv.ParseFloat(digits, 64)
	if err != nil || parsed != float64(double) || len(digits) > maxDigits {
		return constant(double, types.DoubleType)
	}
	return constant(&written{double, exactOf(digits)}, types.DoubleType)
}

var typeNames = []*types.Type{
	types.BoolType, types.BytesType, types.DoubleType, types.DurationType, types.IntType, types.ListType, types.MapType,
	types.NullType, types.StringType, types.TimestampType, types.TypeType, types.UintType,
}

func typeNamed(name string) (term, bool) {
	i := slices.IndexFunc(typeNames, func(t *types.Type) bool { return t.TypeName() == name })
	if i < 0 {
		return term{}, false
	}
	return constant(typeNames[i], types.TypeType), true
}

func (c *compiler) identifier(x ast.Expr) term {
	for i, name := range slices.Backward(c.scope) {
		if name == x.AsIdent() {
			return placedTerm(func(e *Evaluator) (placed, error) { return e.locals[i], nil })
		}
	}
	name := strings.TrimPrefix(x.AsIdent(), ".")
	if variable, ok := variables[name]; ok {
		return variable
	}
	if t, ok := typeNamed(name); ok {
		return t
	}
	return c.fail(x, "undeclared reference to '%s'", name)
}

// dottedName returns a name such as google.protobuf.Timestamp, if the expression has at most that many parts.
func dottedName(x ast.Expr, parts int) string {
	if x.Kind() == ast.SelectKind && parts > 1 {
		return dottedName(x.AsSelect().Operand(), parts-1) + "." + x.AsSelect().FieldName()
	}
	return x.AsIdent()
}

func (c *compiler) selection(x ast.Expr) term {
	if t, ok := typeNamed(dottedName(x, 3)); ok {
		return t
	}
	operand, name := c.owner(x)
	absent := &AbsentError{fmt.Sprintf("no such key: %s", name)}
	return placedTerm(func(e *Evaluator) (placed, error) {
		of, err := operand.placed(e)
		if err != nil {
			return placed{}, err
		}
		return e.field(of, name, absent)
	})
}

// indexing compiles a[b].
func indexing(container, key term) term {
	return placedTerm(func(e *Evaluator) (placed, error) {
		e.charge(1)
		of, err := container.placed(e)
		if err != nil {
			return placed{}, err
		}
		k, err := key.run(e)
		if err != nil {
			return placed{}, err
		}
		return e.index(of, k)
	})
}

// membership compiles a in b.
func membership(element, container term) term {
	return term{typ: types.BoolType, run: func(e *Evaluator) (value, error) {
		e.charge(1)
		defer func(built int) { e.built = built }(e.built)
		wanted, err := element.run(e)
		if err != nil {
			return nil, err
		}
		in, err := container.placed(e)
		if err != nil {
			return nil, err
		}
		found, err := e.contains(in, wanted, element.typ == types.NullType)
		return types.Bool(found), err
	}}
}

// owner compiles what a selection takes a field of, and returns the field's name.
func (c *compiler) owner(x ast.Expr) (term, value) {
	operand := c.compile(x.AsSelect().Operand())
	if !operand.mayBe(types.MapType) {
		c.fail(x, "type '%s' does not support field selection", operand.typ.TypeName())
	}
	return operand, types.String(x.AsSelect().FieldName())
}

// presence compiles has(a.b).
func (c *compiler) presence(x ast.Expr) term {
	if x.Kind() != ast.SelectKind {
		return c.fail(x, "has() needs a field, such as has(value.total)")
	}
	operand, name := c.owner(x)
	absent := &AbsentError{}
	return term{typ: types.BoolType, run: func(e *Evaluator) (value, error) {
		of, err := operand.placed(e)
		if err != nil {
			return nil, err
		}
		if _, err = e.field(of, name, absent); IsAbsent(err) {
			return types.False, nil
		}
		return types.True, err
	}}
}

// collection compiles a list, or a map from its keys and values in turn.
func (c *compiler) collection(x ast.Expr, parts []ast.Expr, t *types.Type) term {
	terms := c.compileAll(parts)
	return c.folded(x, terms, term{typ: t, run: func(e *Evaluator) (_ value, err error) {
		e.build(elementBytes * (1 + len(terms)))
		values := make([]value, len(terms))
		for i := range terms {
			if values[i], err = terms[i].run(e); err != nil {
				return nil, err
			}
		}
		if t == types.MapType {
			return newPairs(values)
		}
		return list(values), nil
	}})
}

// folded evaluates a term once if its operands are constant. Only terms whose cost is linear in their text are folded.
func (c *compiler) folded(x ast.Expr, operands []term, t term) term {
	if c.err != nil || slices.ContainsFunc(operands, func(o term) bool { return o.constant == nil }) {
		return t
	}
	v, err := t.run(NewEvaluator(context.Background()))
	if err != nil {
		return c.fail(x, "%v", err)
	}
	return constant(v, t.typ)
}

func (c *compiler) call(x ast.Expr) term {
	call := x.AsCall()
	name, operands := call.FunctionName(), call.Args()
	switch {
	case name == operators.Has && len(operands) == 1 && !call.IsMemberFunction():
		return c.presence(operands[0])
	case call.IsMemberFunction() && isLoop(name, len(operands)):
		return c.loop(x)
	case call.IsMemberFunction():
		operands = slices.Concat([]ast.Expr{call.Target()}, operands)
	}
	args := c.compileAll(operands)
	f := standardFunctions()[name]
	if f == nil {
		return c.fail(x, "undeclared reference to '%s'", name)
	}
	c.readTimes(name, operands, args)
	result := f.resultFor(args, call.IsMemberFunction())
	if result == nil {
		var names []string
		for _, a := range args {
			names = append(names, a.typ.TypeName())
		}
		return c.fail(x, "%v", f.mismatch(names...))
	}
	switch {
	case name == operators.LogicalAnd, name == operators.LogicalOr:
		return term{typ: result, run: logical(args, name == operators.LogicalOr)}
	case name == operators.Conditional:
		return conditional(args[0], args[1], args[2])
	case name == operators.Index:
		return indexing(args[0], args[1])
	case name == operators.In:
		return membership(args[0], args[1])
	case name == operators.Equals, name == operators.NotEquals:
		testsNull := args[0].typ == types.NullType || args[1].typ == types.NullType
		return term{typ: result, run: applying(f.equality(testsNull), args)}
	case name == overloads.Matches:
		return term{typ: result, run: applying(c.matcher(operands[1], args[1], f), args)}
	case overloads.IsTypeConversionFunction(name):
		return c.folded(x, args, term{typ: result, run: applying(f.operation(), args)})
	}
	return term{typ: result, run: applying(f.operation(), args)}
}

// applying evaluates an operation of one or two operands.
func applying(op operation, args []term) evaluation {
	return func(e *Evaluator) (value, error) {
		e.charge(1)
		built := e.built
		var operands [2]value
		var err error
		for i := range args {
			if operands[i], err = args[i].run(e); err != nil {
				e.built = built
				return nil, err
			}
		}
		result, err := op(e, operands[0], operands[1])
		switch result.(type) {
		case nil, types.Bool, types.Int, types.Double: // nothing refers to the operands any more
			e.built = built
		}
		return result, err
	}
}
