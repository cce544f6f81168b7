package filter

import (
	"cmp"
	"fmt"
	"math/big"
	"strings"
	"sync"
	"unicode/utf8"

	"cel.dev/cel-go/common/decls"
	"cel.dev/cel-go/common/functions"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/stdlib"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"millrace/internal/format/document"
)

// zoneSteps is the cost of reading a time zone's file.
const zoneSteps = 1000

// operation is a function or an operator. For one of a single operand, b is nil.
type operation func(e *Evaluator, a, b value) (value, error)

// function is one of CEL's standard functions or operators.
type function struct {
	name       string
	signatures []*decls.OverloadDecl
	binding    *functions.Overload
}

var standardFunctions = sync.OnceValue(func() map[string]*function {
	all := map[string]*function{}
	for _, declared := range stdlib.Functions() {
		bindings, _ := declared.Bindings() // the standard ones are valid
		for _, b := range bindings {
			if b.Operator == declared.Name() && !declared.IsDeclarationDisabled() {
				all[b.Operator] = &function{b.Operator, declared.OverloadDecls(), b}
			}
		}
	}
	return all
})

// resultFor returns the type of a call's result, or nil if no signature takes such arguments.
func (f *function) resultFor(args []term, method bool) (result *types.Type) {
	if f.name == operators.Equals || f.name == operators.NotEquals {
		nullable := args[0].typ == types.NullType || args[1].typ == types.NullType
		if !nullable && !args[0].mayBe(args[1].typ) {
			return nil
		}
	}
	for _, s := range f.signatures {
		fits := s.IsMemberFunction() == method && len(s.ArgTypes()) == len(args)
		for i := 0; fits && i < len(args); i++ {
			fits = args[i].mayBe(s.ArgTypes()[i])
		}
		switch {
		case !fits:
		case result == nil && family(s.ResultType()) != types.DynKind:
			result = s.ResultType()
		case result == nil || family(result) != family(s.ResultType()):
			result = types.DynType
		}
	}
	return result
}

func (f *function) mismatch(typeNames ...string) error { return mismatch(f.name, typeNames...) }

func mismatch(function string, typeNames ...string) error {
	symbol, _ := operators.FindReverse(function)
	return fmt.Errorf("'%s' cannot be applied to (%s)", cmp.Or(symbol, function), strings.Join(typeNames, ", "))
}

// refuse returns the error for operands of the wrong types.
func (f *function) refuse(e *Evaluator, a, b value) error {
	e.charge(4 * parseSteps)
	switch {
	case isNull(a) || isNull(b):
		return errNull
	case b == nil:
		return f.mismatch(typeOf(a).TypeName())
	}
	return f.mismatch(typeOf(a).TypeName(), typeOf(b).TypeName())
}

func (f *function) operation() operation {
	switch f.name {
	case operators.Less:
		return f.ordering(-1, -1)
	case operators.LessEquals:
		return f.ordering(-1, 0)
	case operators.Greater:
		return f.ordering(1, 1)
	case operators.GreaterEquals:
		return f.ordering(0, 1)
	case operators.Add, operators.Subtract, operators.Multiply, operators.Divide, operators.Modulo:
		return f.arithmetic
	case operators.Negate:
		return f.negate
	case overloads.Size:
		return f.size
	case overloads.Contains, overloads.StartsWith, overloads.EndsWith:
		return f.search
	case overloads.TypeConvertDyn:
		return func(_ *Evaluator, a, _ value) (value, error) { return a, nil }
	case overloads.TypeConvertType:
		return func(_ *Evaluator, a, _ value) (value, error) { return typeOf(a), nil }
	}
	if overloads.IsTypeConversionFunction(f.name) {
		return f.convert
	}
	return func(e *Evaluator, a, zone value) (value, error) {
		if zone != nil {
			e.charge(zoneSteps)
		}
		return f.standard(e, asTyped(a), zone)
	}
}

// equality evaluates == or !=. Unless the filter itself has null on one side, a null beside a value is as absent as
// it is for < and >.
func (f *function) equality(testsNull bool) operation {
	wanted := f.name == operators.Equals
	return func(e *Evaluator, a, b value) (value, error) {
		if !testsNull && isNull(a) != isNull(b) {
			return nil, errNull
		}
		same, err := e.equal(a, b)
		if operands, ok := err.(incomparable); ok {
			operands.operator = f.name
			err = operands
		}
		return types.Bool(same == wanted), err
	}
}

func (f *function) ordering(low, high int) operation {
	return func(e *Evaluator, a, b value) (value, error) {
		order, ok := e.compare(a, b)
		if !ok {
			return nil, cmp.Or(e.unreadableTime(a, b), e.unreadableTime(b, a), f.refuse(e, a, b))
		}
		return types.Bool(low <= order && order <= high), nil
	}
}

func (f *function) arithmetic(e *Evaluator, a, b value) (value, error) {
	x, y := asTyped(a), asTyped(b)
	switch {
	case isNumber(x) && isNumber(y):
		return e.calculate(f.name, x, y)
	case f.name == operators.Add && typeOf(a) == types.ListType && typeOf(b) == types.ListType:
		return e.concatenate(a, b)
	case typeOf(a) == types.StringType || typeOf(b) == types.StringType:
		x, y = asShown(a), asShown(b)
	}
	return f.standard(e, x, y)
}

func (f *function) negate(e *Evaluator, a, _ value) (value, error) {
	if a = asTyped(a); isNumber(a) {
		return e.calculate(operators.Multiply, a, types.IntNegOne)
	}
	return f.standard(e, a, nil)
}

func (f *function) size(e *Evaluator, a, _ value) (value, error) {
	switch a := asShown(a).(type) {
	case types.String:
		e.scan(len(a))
		return types.Int(utf8.RuneCountInString(string(a))), nil
	case types.Bytes:
		return types.Int(len(a)), nil
	case list, pairs, document.Value:
		return types.Int(e.size(a)), nil
	}
	return nil, f.refuse(e, a, nil)
}

func (f *function) search(e *Evaluator, a, b value) (value, error) {
	text, isText := asShown(a).(types.String)
	part, isPart := asShown(b).(types.String)
	if !isText || !isPart {
		return nil, f.refuse(e, a, b)
	}
	e.scan(len(part))
	switch f.name {
	case overloads.StartsWith:
		return types.Bool(strings.HasPrefix(string(text), string(part))), nil
	case overloads.EndsWith:
		return types.Bool(strings.HasSuffix(string(text), string(part))), nil
	}
	// At worst, a long part is compared at every sixteenth position.
	e.scan(len(text) * (1 + min(len(part), len(text))/1024))
	return types.Bool(strings.Contains(string(text), string(part))), nil
}

func (f *function) convert(e *Evaluator, a, _ value) (value, error) {
	text, isText := asShown(a).(types.String)
	if isText && (f.name == overloads.TypeConvertString || f.name == overloads.TypeConvertBytes) {
		a = text
	}
	a = asTyped(a)
	e.charge(parseSteps + textLength(a)/4)
	if w, ok := a.(*written); ok {
		a = w.double
	}
	x, ok := a.(exact)
	if !ok {
		return f.standard(e, a, nil)
	}
	e.chargeExact(x.bytes())
	switch digits, finite := x.FloatPrec(); {
	case f.name == overloads.TypeConvertString && finite:
		return types.String(x.FloatString(digits)), nil
	case f.name == overloads.TypeConvertInt || f.name == overloads.TypeConvertUint:
		a = narrowed(exact{new(big.Rat).SetInt(truncated(x.Rat)), true})
	}
	if _, ok := a.(exact); ok {
		a = types.Double(toDouble(a))
	}
	return f.standard(e, a, nil)
}

// standard calls cel-go's implementation, whose time and result are linear in the size of scalar operands.
func (f *function) standard(e *Evaluator, a, b value) (value, error) {
	x, ok := a.(ref.Val)
	y, binary := b.(ref.Val)
	trait := f.binding.OperandTrait
	if !ok || binary != (b != nil) || isNull(a) || isNull(b) || (trait != 0 && !x.Type().HasTrait(trait)) {
		return nil, f.refuse(e, a, b)
	}
	e.build(textLength(a) + textLength(b))
	var result ref.Val
	switch {
	case binary && f.binding.Binary != nil:
		result = f.binding.Binary(x, y)
	case binary:
		result = f.binding.Function(x, y)
	case f.binding.Unary != nil:
		result = f.binding.Unary(x)
	default:
		result = f.binding.Function(x)
	}
	if failure, failed := result.(*types.Err); failed {
		return nil, fmt.Errorf("%w: %.200s", f.refuse(e, a, b), failure.Error())
	}
	return result, nil
}
