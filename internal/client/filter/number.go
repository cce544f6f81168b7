package filter

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"strconv"

	"cel.dev/cel-go/common/operators"
	"cel.dev/cel-go/common/types"

	"millrace/internal/format/document"
)

const (
	// maxDigits covers Avro's decimals. Arithmetic is quadratic, so a longer number is read as a double.
	maxDigits = 1300
	// maxExactBytes limits the operands of exact arithmetic.
	maxExactBytes = 4096
	// safeInteger is the greatest size up to which every integer is a double.
	safeInteger = 1 << 53
	// unordered is the result of comparing NaN.
	unordered = 2
)

var errDivisionByZero = errors.New("division by zero")

// exact is a decimal, or if whole is set an integer of more than 64 bits.
type exact struct {
	*big.Rat
	whole bool
}

func (x exact) bytes() int { return (x.Num().BitLen() + x.Denom().BitLen()) / 8 }

// written is a double in the filter's text. Beside an exact number, its digits count instead.
type written struct {
	double types.Double
	digits *big.Rat
}

func exactOf(validNumber string) *big.Rat {
	r, _ := new(big.Rat).SetString(validNumber)
	return r
}

func isFinite(f float64) bool { return !math.IsNaN(f) && !math.IsInf(f, 0) }

func isNumber(v value) bool {
	switch v.(type) {
	case types.Int, types.Uint, types.Double, *written, exact:
		return true
	}
	return false
}

// number converts a JSON number. Integers and decimals keep all their digits.
func (e *Evaluator) number(text []byte, kind document.Kind) (value, error) {
	e.charge(1 + len(text)/4)
	whole := kind != document.Double && bytes.IndexByte(text, '.') < 0 && !bytes.ContainsAny(text, "eE")
	if whole && len(text) <= len("-9223372036854775808") {
		if n, err := strconv.ParseInt(string(text), 10, 64); err == nil {
			return types.Int(n), nil
		}
	}
	if (whole || kind == document.Decimal) && len(text) <= maxDigits {
		e.chargeExact(len(text) / 2)
		return narrowed(exact{exactOf(string(text)), whole}), nil
	}
	f, err := strconv.ParseFloat(string(text), 64)
	if err != nil {
		return nil, fmt.Errorf("the number %.40s is out of range", text)
	}
	return types.Double(f), nil
}

// chargeExact charges for an operation on fractions, which reduces its result.
func (e *Evaluator) chargeExact(bytes int) {
	if bytes > maxExactBytes {
		panic(stop{ErrTooCostly})
	}
	e.charge(16 + 2*bytes + bytes*bytes/256)
	e.build(2*elementBytes + bytes)
}

// narrowed returns an integer in the smallest type that holds it.
func narrowed(x exact) value {
	switch {
	case x.whole && x.Num().IsInt64():
		return types.Int(x.Num().Int64())
	case x.whole && x.Num().IsUint64():
		return types.Uint(x.Num().Uint64())
	}
	return x
}

func toDouble(number value) float64 {
	switch n := number.(type) {
	case types.Int:
		return float64(n)
	case types.Uint:
		return float64(n)
	case *written:
		return float64(n.double)
	case exact:
		f, _ := n.Float64()
		return f
	}
	return float64(number.(types.Double))
}

// toExact takes a finite double for the shortest digits that give it, so that 19.99 equals the decimal.
func (e *Evaluator) toExact(number value) exact {
	switch n := number.(type) {
	case types.Int:
		return exact{new(big.Rat).SetInt64(int64(n)), true}
	case types.Uint:
		return exact{new(big.Rat).SetUint64(uint64(n)), true}
	case *written:
		return exact{Rat: n.digits}
	case types.Double:
		e.charge(8 * parseSteps)
		return exact{Rat: exactOf(strconv.FormatFloat(float64(n), 'e', -1, 64))}
	}
	return number.(exact)
}

// wholeNumber converts the index of a list.
func wholeNumber(v value) (int64, bool) {
	if !isNumber(v) {
		return 0, false
	}
	f := toDouble(v)
	return int64(max(min(f, safeInteger), -1)), f == math.Trunc(f)
}

// precision says in which arithmetic a number keeps its value.
type precision int

const (
	smallInteger precision = iota
	largeInteger
	floating
	decimal
)

func precisionOf(number value) precision {
	switch n := number.(type) {
	case types.Int:
		if -safeInteger <= n && n <= safeInteger {
			return smallInteger
		}
	case types.Double, *written:
		return floating
	case exact:
		if !n.whole {
			return decimal
		}
	}
	return largeInteger
}

// nonFinite returns NaN or an infinity as it is, and 0 for any other number.
func nonFinite(number value) float64 {
	if f, ok := number.(types.Double); ok && !isFinite(float64(f)) {
		return float64(f)
	}
	return 0
}

func (e *Evaluator) compareNumbers(a, b value) int {
	if x, ok := a.(types.Int); ok {
		if y, ok := b.(types.Int); ok {
			return cmp.Compare(x, y)
		}
	}
	fitsDouble := func(p precision) bool { return p == smallInteger || p == floating }
	switch x, y := nonFinite(a), nonFinite(b); {
	case math.IsNaN(x) || math.IsNaN(y):
		return unordered
	case x != 0 || y != 0:
		return cmp.Compare(x, y)
	case fitsDouble(precisionOf(a)) && fitsDouble(precisionOf(b)):
		return cmp.Compare(toDouble(a), toDouble(b))
	}
	x, y := e.toExact(a), e.toExact(b)
	e.chargeExact(x.bytes() + y.bytes())
	return x.Cmp(y.Rat)
}

// calculate applies an arithmetic operator. Integers give an integer of any size, a decimal and a finite number give a
// decimal, and the rest a double.
func (e *Evaluator) calculate(operator string, a, b value) (value, error) {
	if x, ok := a.(types.Int); ok {
		if y, ok := b.(types.Int); ok {
			if result, ok := calculateInts(operator, x, y).(types.Int); ok {
				return result, nil
			}
		}
	}
	if max(precisionOf(a), precisionOf(b)) == floating || nonFinite(a) != 0 || nonFinite(b) != 0 {
		e.charge(textLength(a) + textLength(b))
		return e.calculateDoubles(operator, toDouble(a), toDouble(b)), nil
	}
	x, y := e.toExact(a), e.toExact(b)
	e.chargeExact(x.bytes() + y.bytes())
	result := exact{new(big.Rat), x.whole && y.whole}
	switch operator {
	case operators.Add:
		result.Add(x.Rat, y.Rat)
	case operators.Subtract:
		result.Sub(x.Rat, y.Rat)
	case operators.Multiply:
		result.Mul(x.Rat, y.Rat)
	default:
		if y.Sign() == 0 {
			return nil, errDivisionByZero
		}
		result.Quo(x.Rat, y.Rat)
		if result.whole || operator == operators.Modulo {
			result.SetInt(truncated(result.Rat))
		}
		if operator == operators.Modulo {
			result.Sub(x.Rat, result.Mul(result.Rat, y.Rat))
		}
	}
	return narrowed(result), nil
}

func truncated(r *big.Rat) *big.Int { return new(big.Int).Quo(r.Num(), r.Denom()) }

// calculateInts returns an error value after an overflow or a division by zero.
func calculateInts(operator string, x, y types.Int) value {
	switch operator {
	case operators.Add:
		return x.Add(y)
	case operators.Subtract:
		return x.Subtract(y)
	case operators.Multiply:
		return x.Multiply(y)
	case operators.Divide:
		return x.Divide(y)
	}
	return x.Modulo(y)
}

func (e *Evaluator) calculateDoubles(operator string, x, y float64) types.Double {
	switch operator {
	case operators.Add:
		return types.Double(x + y)
	case operators.Subtract:
		return types.Double(x - y)
	case operators.Multiply:
		return types.Double(x * y)
	case operators.Divide:
		return types.Double(x / y)
	}
	_, high := math.Frexp(x)
	_, low := math.Frexp(y)
	e.charge(max(high-low, 0)) // math.Mod subtracts once for each bit
	return types.Double(math.Mod(x, y))
}
