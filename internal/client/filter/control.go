package filter

import (
	"fmt"

	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"
)

// test evaluates a condition, and releases what it has built.
func (e *Evaluator) test(condition evaluation) (bool, error) {
	e.charge(1)
	built := e.built
	v, err := condition(e)
	e.built = built
	if b, ok := v.(types.Bool); ok || err != nil {
		return bool(b) && err == nil, err
	}
	if isNull(v) {
		return false, errNull
	}
	return false, fmt.Errorf("a condition is of type %s, not true or false", typeOf(v).TypeName())
}

// logical evaluates || if decisive is true, and otherwise &&. As in all of CEL, a decisive operand overrides an error.
func logical(operands []term, decisive bool) evaluation {
	return func(e *Evaluator) (_ value, failure error) {
		for i := range operands {
			b, err := e.test(operands[i].run)
			if err != nil {
				failure = graver(failure, err)
			} else if b == decisive {
				return types.Bool(decisive), nil
			}
		}
		return types.Bool(!decisive), failure
	}
}

func conditional(condition, then, otherwise term) term {
	result := types.DynType
	if family(then.typ) == family(otherwise.typ) {
		result = then.typ
	}
	return term{typ: result, run: func(e *Evaluator) (value, error) {
		b, err := e.test(condition.run)
		switch {
		case err != nil:
			return nil, err
		case b:
			return then.run(e)
		}
		return otherwise.run(e)
	}}
}

// isLoop reports whether a method with so many arguments is one of CEL's macros.
func isLoop(name string, args int) bool {
	switch name {
	case operators.All, operators.Exists, operators.ExistsOne, "existsOne", operators.Filter:
		return args == 2
	case operators.Map:
		return args == 2 || args == 3
	}
	return false
}

// loop is a macro over a list's elements or a map's keys.
type loop struct {
	over evaluation
	// local is the index of its variable.
	local int
	// Either of condition and transform may be nil.
	condition, transform evaluation
}

func (c *compiler) loop(x ast.Expr) term {
	name, args := x.AsCall().FunctionName(), x.AsCall().Args()
	over := c.compile(x.AsCall().Target())
	if !over.mayBe(types.ListType) && !over.mayBe(types.MapType) {
		return c.fail(x, "%s() needs a list or a map, not %s", name, over.typ.TypeName())
	}
	if args[0].Kind() != ast.IdentKind {
		return c.fail(args[0], "the first argument of %s() must be a simple name", name)
	}
	l := &loop{over: over.run, local: len(c.scope)}
	c.scope = append(c.scope, args[0].AsIdent())
	c.locals = max(c.locals, len(c.scope))
	body := c.compileAll(args[1:])
	c.scope = c.scope[:l.local]
	if name == operators.Map {
		l.transform, body = body[len(body)-1].run, body[:len(body)-1]
	}
	if len(body) > 0 {
		if !body[0].mayBe(types.BoolType) {
			return c.fail(args[1], "the condition of %s() must be true or false", name)
		}
		l.condition = body[0].run
	}
	switch name {
	case operators.All, operators.Exists:
		return term{typ: types.BoolType, run: l.quantifier(name == operators.Exists)}
	case operators.Map, operators.Filter:
		return term{typ: types.ListType, run: l.collect}
	}
	return term{typ: types.BoolType, run: l.existsOne}
}

// each sets the variable to each element, and calls visit until that returns false.
func (l *loop) each(e *Evaluator, visit func() bool) error {
	over, err := l.over(e)
	if err != nil {
		return err
	}
	c, err := e.iterate(over)
	for more := err == nil; more && !c.done(); {
		built := e.built
		if e.locals[l.local], err = c.take(e); err != nil {
			break
		}
		more = visit()
		if l.transform == nil {
			e.built = built
		}
	}
	return err
}

// quantifier evaluates exists if decisive is true, and otherwise all. Errors count as for || and &&.
func (l *loop) quantifier(decisive bool) evaluation {
	return func(e *Evaluator) (_ value, failure error) {
		decided := false
		err := l.each(e, func() bool {
			b, err := e.test(l.condition)
			if err != nil {
				failure = graver(failure, err)
			}
			decided = err == nil && b == decisive
			return !decided
		})
		switch {
		case err != nil:
			return nil, err
		case decided:
			return types.Bool(decisive), nil
		}
		return types.Bool(!decisive), failure
	}
}

func (l *loop) existsOne(e *Evaluator) (_ value, failure error) {
	count := 0
	err := l.each(e, func() (b bool) {
		if b, failure = e.test(l.condition); b {
			count++
		}
		return failure == nil
	})
	if err != nil {
		return nil, err
	}
	return types.Bool(count == 1), failure
}

// collect evaluates filter and map.
func (l *loop) collect(e *Evaluator) (_ value, failure error) {
	result, bytes := list{}, 0
	err := l.each(e, func() bool {
		v, wanted := e.locals[l.local].value, true
		if l.condition != nil {
			wanted, failure = e.test(l.condition)
		}
		if !wanted {
			return failure == nil
		}
		if l.transform != nil {
			v, failure = l.transform(e)
			e.build(elementBytes)
		} else {
			// each releases the element, so its memory is counted here.
			bytes += elementBytes + textLength(v)
			e.built += bytes
			e.build(0)
		}
		result = append(result, v)
		return failure == nil
	})
	if err != nil {
		return nil, err
	}
	e.built += bytes
	return result, failure
}
