package browse

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"unicode/utf8"

	"cel.dev/cel-go/cel"
	"cel.dev/cel-go/common/ast"
	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/overloads"
	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"
	"cel.dev/cel-go/interpreter"
	"github.com/twmb/franz-go/pkg/kgo"

	"millrace/internal/format/serde"
)

const (
	maxFilterLength = 2000
	// costLimit is for one record, in CEL's units: about one for each operation, or for ten bytes of a string.
	costLimit = 1_000_000
)

var errTooCostly = errors.New("the filter exceeds its cost limit")

// environment has CEL's standard functions only.
var environment = sync.OnceValues(func() (*cel.Env, error) {
	return cel.NewEnv(
		cel.Variable("key", cel.DynType), cel.Variable("value", cel.DynType),
		cel.Variable("keyText", cel.StringType), cel.Variable("valueText", cel.StringType),
		cel.Variable("headers", cel.MapType(cel.StringType, cel.DynType)),
		cel.Variable("partition", cel.IntType), cel.Variable("offset", cel.IntType), cel.Variable("timestamp", cel.TimestampType),
		cel.CrossTypeNumericComparisons(true), cel.ParserRecursionLimit(32),
	)
})

// Filter is a compiled CEL expression. It is safe for concurrent use.
type Filter struct {
	program cel.Program
	// metered is false if the filter's cost is linear in the size of a record. Metering is several times slower.
	metered bool
}

// ParseFilter compiles an expression. The error says where it is wrong.
func ParseFilter(text string) (*Filter, error) {
	if utf8.RuneCountInString(text) > maxFilterLength {
		return nil, fmt.Errorf("a filter may have at most %d characters", maxFilterLength)
	}
	env, err := environment()
	if err != nil {
		return nil, err
	}
	checked, issues := env.Compile(text)
	if issues.Err() != nil {
		first := issues.Errors()[0]
		return nil, fmt.Errorf("at character %d: %s", max(first.Location.Column(), 0)+1, first.Message)
	}
	if t := checked.OutputType(); t.Kind() != types.BoolKind && t.Kind() != types.DynKind {
		return nil, fmt.Errorf("a filter must be true or false, but this one is of type %v", t)
	}
	// The type of key and value is dynamic, so the check above passes them.
	if checked.NativeRep().Expr().Kind() == ast.IdentKind {
		return nil, errors.New("a filter must be true or false, but this one only names a variable")
	}
	f, options := &Filter{metered: !linear(checked)}, []cel.ProgramOption{cel.EvalOptions(cel.OptOptimize)}
	if f.metered {
		options = append(options, cel.CostLimit(costLimit), cel.InterruptCheckFrequency(16))
	}
	f.program, err = env.Program(checked, options...)
	return f, err
}

// linear reports whether an expression has no loops, and only calls that read their arguments once and build nothing large.
func linear(checked *cel.Ast) bool {
	cheap := []string{
		operators.LogicalAnd, operators.LogicalOr, operators.LogicalNot, operators.Conditional, operators.Index, operators.In,
		operators.Equals, operators.NotEquals, operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals,
		operators.Negate, operators.Subtract, operators.Multiply, operators.Divide, operators.Modulo,
		overloads.Size, overloads.Contains, overloads.StartsWith, overloads.EndsWith,
		overloads.TypeConvertTimestamp, overloads.TypeConvertDuration, overloads.TypeConvertInt, overloads.TypeConvertDouble,
	}
	ok := true
	ast.PreOrderVisit(checked.NativeRep().Expr(), ast.NewExprVisitor(func(e ast.Expr) {
		switch e.Kind() {
		case ast.ComprehensionKind:
			ok = false
		case ast.CallKind:
			ok = ok && slices.Contains(cheap, e.AsCall().FunctionName())
		}
	}))
	return ok
}

// test evaluates the filter for a record.
func (f *Filter) test(vars *variables, r *kgo.Record) (_ bool, err error) {
	// Loops would scan a lazy object again and again, at a cost that the meter does not see.
	*vars = variables{ctx: vars.ctx, decoder: vars.decoder, formats: vars.formats, record: r, lazy: !f.metered}
	var result ref.Val
	if f.metered {
		result, _, err = f.program.ContextEval(vars.ctx, vars)
	} else {
		result, _, err = f.program.Eval(vars)
	}
	if err != nil {
		if stopped, ok := errors.AsType[interpreter.EvalCancelledError](err); ok && stopped.Cause == interpreter.CostLimitExceeded {
			return false, errTooCostly
		}
		return false, err
	}
	matched, ok := result.(types.Bool)
	if !ok {
		return false, fmt.Errorf("the result is of type %s, not true or false", result.Type().TypeName())
	}
	return bool(matched), nil
}

// variables gives a filter the parts of a record, decoding each on first use.
type variables struct {
	ctx     context.Context
	decoder *serde.Decoder
	formats Formats
	record  *kgo.Record
	lazy    bool

	key, value, keyText, valueText, headers ref.Val
}

func (*variables) Parent() interpreter.Activation { return nil }

func (v *variables) ResolveName(name string) (any, bool) {
	once := func(cached *ref.Val, decode func() ref.Val) (any, bool) {
		if *cached == nil {
			*cached = decode()
		}
		return *cached, true
	}
	switch r := v.record; name {
	case "key":
		return once(&v.key, func() ref.Val { return v.decoded(serde.Key) })
	case "value":
		return once(&v.value, func() ref.Val { return v.decoded(serde.Value) })
	case "keyText":
		return once(&v.keyText, func() ref.Val { return v.text(serde.Key) })
	case "valueText":
		return once(&v.valueText, func() ref.Val { return v.text(serde.Value) })
	case "headers":
		return once(&v.headers, v.headerMap)
	case "partition":
		return types.Int(r.Partition), true
	case "offset":
		return types.Int(r.Offset), true
	case "timestamp":
		return types.Timestamp{Time: r.Timestamp.UTC()}, true
	}
	return nil, false
}

func (v *variables) decoded(part serde.Part) ref.Val {
	decoded, err := decode(v.ctx, v.decoder, v.record, part, v.formats.Of(part))
	data, text := part.Of(v.record), decoded.JSON
	if err != nil && v.chosen(part) {
		return types.WrapErr(err)
	}
	if err != nil {
		text = data
		if !structured(data) {
			return scalar(data)
		}
	}
	if v.lazy && looksLikeObject(text) {
		return &object{text: text}
	}
	if parsed := parseJSON(text); !types.IsError(parsed) {
		return parsed
	}
	return scalar(data)
}

func (v *variables) text(part serde.Part) ref.Val {
	decoded, err := decode(v.ctx, v.decoder, v.record, part, v.formats.Of(part))
	switch {
	case err == nil:
		return types.String(decoded.Text())
	case v.chosen(part):
		return types.WrapErr(err)
	}
	return types.String(part.Of(v.record))
}

// chosen reports whether the user has said what the part is, so that other data is an error.
func (v *variables) chosen(part serde.Part) bool { return serde.Format(v.formats.Of(part)).Known() }

// headerMap has the last header of each name.
func (v *variables) headerMap() ref.Val {
	all := make(map[string]any, len(v.record.Headers))
	for _, h := range v.record.Headers {
		all[h.Key] = scalar(h.Value)
	}
	return types.NewStringInterfaceMap(types.DefaultTypeAdapter, all)
}

func scalar(data []byte) ref.Val {
	switch {
	case data == nil:
		return types.NullValue
	case utf8.Valid(data):
		return types.String(data)
	}
	return types.Bytes(data)
}
