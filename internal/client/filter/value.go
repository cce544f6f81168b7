package filter

import (
	"bytes"
	"cmp"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"cel.dev/cel-go/common/types"
	"cel.dev/cel-go/common/types/ref"

	"millrace/internal/format/document"
)

// value is a scalar of package types, a *types.Type, a list, pairs, an array or object as a document.Value, a *quoted,
// a *written, or an exact.
type value any

// list is a list that the filter has built.
type list []value

// pairs is a map that the filter has built, as keys and values in turn.
type pairs []value

// quoted is a field that JSON shows as a string, or as the object of a Protobuf decimal, although its schema gives it
// another type.
type quoted struct {
	kind         document.Kind
	shown, typed value
}

var errNull = &AbsentError{"a value is null"}

func isNull(v value) bool {
	_, ok := v.(types.Null)
	return ok
}

func newPairs(keysAndValues []value) (value, error) {
	for i := 0; i < len(keysAndValues); i += 2 {
		switch key := keysAndValues[i].(type) {
		case types.String, types.Int, types.Uint, types.Bool, *quoted, *written, types.Double:
		default:
			return nil, fmt.Errorf("the key of a map cannot be of type %s", typeOf(key).TypeName())
		}
	}
	return pairs(keysAndValues), nil
}

func typeOf(v value) *types.Type {
	switch v := v.(type) {
	case list:
		return types.ListType
	case pairs:
		return types.MapType
	case document.Value:
		if v.Kind() == document.Array {
			return types.ListType
		}
		return types.MapType
	case *quoted:
		return typeOf(v.typed)
	case *written:
		return types.DoubleType
	case exact:
		if v.whole {
			return types.IntType
		}
		return types.DoubleType
	}
	return v.(ref.Val).Type().(*types.Type)
}

// textLength returns the bytes of a string, of bytes or of a long number, and otherwise 0.
func textLength(v value) int {
	switch v := v.(type) {
	case types.String:
		return len(v)
	case types.Bytes:
		return len(v)
	case *quoted:
		return textLength(v.shown) + textLength(v.typed)
	case exact:
		return v.bytes()
	}
	return 0
}

// asShown returns a quoted field as JSON shows it, and any other value as it is.
func asShown(v value) value {
	if q, ok := v.(*quoted); ok {
		return q.shown
	}
	return v
}

// asTyped returns a quoted field's value of its schema's type, and any other value as it is.
func asTyped(v value) value {
	if q, ok := v.(*quoted); ok {
		return q.typed
	}
	return v
}

// scalar is the value of data that is not decoded.
func scalar(data []byte) value {
	switch {
	case data == nil:
		return types.NullValue
	case utf8.Valid(data):
		return types.String(data)
	}
	return types.Bytes(data)
}

// load converts a value of a document.
func (e *Evaluator) load(v document.Value) (value, error) {
	switch kind := v.Kind(); kind {
	case document.Null:
		return types.NullValue, nil
	case document.False, document.True:
		return types.Bool(kind == document.True), nil
	case document.Array, document.Object:
		if v.IsDecimal() {
			return e.decimalMessage(v), nil
		}
		return v, nil
	case document.Number, document.Double, document.Decimal:
		return e.number(v.Raw(), kind)
	default:
		e.build(len(v.Raw()))
		text := types.String(v.Unquoted())
		if kind == document.String {
			return text, nil
		}
		if typed := e.parseQuoted(kind, text); typed != nil {
			return &quoted{kind, text, typed}, nil
		}
		return text, nil
	}
}

// parseSteps is the cost of parsing or printing a time or a double.
const parseSteps = 4

// maxQuotedLength limits the strings that are read as a number or a time.
const maxQuotedLength = 64

var layouts = map[document.Kind]string{
	document.LocalTimestamp: "2006-01-02T15:04:05", document.Date: time.DateOnly, document.TimeOfDay: time.TimeOnly,
}

// parseQuoted returns what a text means in a field of a kind, or nil. Local times and dates count as UTC, and a time of
// day is the duration since midnight.
func (e *Evaluator) parseQuoted(kind document.Kind, s types.String) value {
	text := string(s)
	if len(text) > maxQuotedLength {
		return nil
	}
	e.charge(parseSteps)
	switch kind {
	case document.Integer:
		if n, err := strconv.ParseInt(text, 10, 64); err == nil {
			return types.Int(n)
		}
		if n, err := strconv.ParseUint(text, 10, 64); err == nil {
			return types.Uint(n)
		}
	case document.NonFinite:
		if f, err := strconv.ParseFloat(text, 64); err == nil && text != "" && !isFinite(f) {
			return types.Double(f)
		}
	case document.Object:
		if isDecimalText(text) {
			return e.decimalOf(text)
		}
	case document.Duration:
		if d, err := time.ParseDuration(text); err == nil {
			return types.Duration{Duration: d}
		}
	case document.TimeOfDay:
		if t, err := time.Parse(time.TimeOnly, text); err == nil {
			return sinceMidnight(t)
		}
	default:
		for _, layout := range []string{cmp.Or(layouts[kind], time.RFC3339), time.RFC3339} {
			if t, err := time.Parse(layout, text); err == nil {
				return types.Timestamp{Time: t}
			}
		}
	}
	return nil
}

// align gives two operands the types in which they are compared. Beside a string, a quoted field has its schema's type
// if the string can be read as that, and is otherwise text, unless it is a time. NaN equals its own name.
func (e *Evaluator) align(a, b value) (value, value) {
	if q, ok := a.(*quoted); ok {
		if s, ok := b.(types.String); ok {
			if q.kind == document.NonFinite && q.shown == b {
				return s, s
			}
			if typed := e.parseQuoted(q.kind, s); typed != nil {
				return q.typed, typed
			}
			if isTimeKind(q.kind) {
				return e.alignTime(q, s)
			}
			return q.shown, s
		}
	} else if _, ok := b.(*quoted); ok {
		b, a = e.align(b, a)
		return a, b
	}
	return asTyped(a), asTyped(b)
}

// compare orders two values. It returns unordered for NaN, and false for types that have no order in common.
func (e *Evaluator) compare(a, b value) (order int, ok bool) {
	a, b = e.align(a, b)
	switch a := a.(type) {
	case types.String:
		b, ok := b.(types.String)
		e.scan(min(len(a), len(b)))
		return cmp.Compare(a, b), ok
	case types.Bytes:
		b, ok := b.(types.Bytes)
		e.scan(min(len(a), len(b)))
		return bytes.Compare(a, b), ok
	case types.Bool:
		if b, ok := b.(types.Bool); ok {
			return int(a.Compare(b).(types.Int)), true
		}
	case types.Timestamp:
		b, ok := b.(types.Timestamp)
		return a.Time.Compare(b.Time), ok
	case types.Duration:
		b, ok := b.(types.Duration)
		return cmp.Compare(a.Duration, b.Duration), ok
	}
	if !isNumber(a) || !isNumber(b) {
		return 0, false
	}
	return e.compareNumbers(a, b), true
}

// equal is false for values of different types, as in all of CEL.
func (e *Evaluator) equal(a, b value) (bool, error) {
	e.charge(1)
	if order, ok := e.compare(a, b); ok {
		return order == 0, nil
	}
	a, b = asShown(a), asShown(b)
	switch t := typeOf(a); {
	case t.Kind() != typeOf(b).Kind():
		return false, nil
	case t == types.ListType:
		return e.equalLists(a, b)
	case t == types.MapType:
		return e.equalMaps(a, b)
	case t.Kind() == types.TypeKind:
		return a.(*types.Type).TypeName() == b.(*types.Type).TypeName(), nil
	}
	return isNull(a), nil
}
