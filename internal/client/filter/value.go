package filter

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"fmt"
	"strconv"
	"time"
	"unicode/utf8"

	"cel.dev/cel-go/common/operators"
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
// another type. Enums and bytes stay strings, except beside a number or bytes.
type quoted struct {
	kind         document.Kind
	shown, typed value
	// number is that of an enum's symbol.
	number int32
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
		if note, ok := v.Note(); isBytesKind(kind) || (ok && kind == document.Symbol) {
			return &quoted{kind, text, text, note.Number}, nil
		}
		if typed := e.parseQuoted(kind, text); typed != nil {
			return &quoted{kind: kind, shown: text, typed: typed}, nil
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
	case document.Symbol, document.Base64, document.Latin1:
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
	return e.beside(a, b), e.beside(b, a)
}

// beside returns a value in the type that it has beside another. Text beside bytes is its bytes, since a key is a
// string or bytes only by whether it happens to be UTF-8.
func (e *Evaluator) beside(v, other value) value {
	_, besideBytes := other.(types.Bytes)
	switch v := v.(type) {
	case types.String:
		if besideBytes {
			e.build(len(v))
			return types.Bytes(v)
		}
	case *quoted:
		if v.kind == document.Symbol && isNumber(asTyped(other)) {
			return types.Int(v.number)
		}
		if isBytesKind(v.kind) && besideBytes {
			return e.bytesOf(v)
		}
		return v.typed
	}
	return v
}

func isBytesKind(kind document.Kind) bool { return kind == document.Base64 || kind == document.Latin1 }

// bytesOf returns the bytes that a field shows as text.
func (e *Evaluator) bytesOf(field *quoted) types.Bytes {
	text := string(field.shown.(types.String))
	e.build(len(text))
	if field.kind == document.Base64 {
		data, _ := base64.StdEncoding.DecodeString(text) // the decoder has written it
		return data
	}
	data := make([]byte, 0, len(text))
	for _, r := range text {
		data = append(data, byte(r))
	}
	return data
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

// incomparable is the error for values that are never equal because of their types. In CEL they are simply unequal,
// which would hide that key == 42 misses the key "42".
type incomparable struct {
	operator string
	a, b     *types.Type
}

func (e incomparable) Error() string {
	return mismatch(e.operator, e.a.TypeName(), e.b.TypeName()).Error()
}

// equal fails for values that cannot be compared. Null is unequal to everything else.
func (e *Evaluator) equal(a, b value) (bool, error) {
	e.charge(1)
	if order, ok := e.compare(a, b); ok {
		if order != 0 {
			return false, cmp.Or(e.partialTime(a, b), e.partialTime(b, a))
		}
		return true, nil
	}
	if isNull(a) || isNull(b) {
		return isNull(a) && isNull(b), nil
	}
	x, y := asShown(a), asShown(b)
	switch t := typeOf(x); {
	case t.Kind() != typeOf(y).Kind():
	case t == types.ListType:
		return e.equalLists(x, y)
	case t == types.MapType:
		return e.equalMaps(x, y)
	case t.Kind() == types.TypeKind:
		return x.(*types.Type).TypeName() == y.(*types.Type).TypeName(), nil
	}
	e.charge(parseSteps)
	mismatched := error(incomparable{operators.Equals, typeOf(a), typeOf(b)})
	return false, cmp.Or(e.unreadableTime(a, b), e.unreadableTime(b, a), mismatched)
}
