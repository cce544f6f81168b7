package decimal

import (
	"math/big"
	"testing"
)

var samples = []string{
	"0", "-0", "0.000e5", "1", "-1", "1.0", "10", "1e1", "0.1", "0.100000000000000006", "0.01", "19.99", "-19.99",
	"7.5", "2.5", "0.0075", "1e-4", "1e308", "1024", "2147483647", "2147483648", "-2147483648", "-2147483649",
	"4294967295", "9223372036854775807", "9223372036854775808", "-9223372036854775808",
	"18446744073709551615", "18446744073709551616", "1267650600228229401496703205376",
	"0.123456789", "12E+2", "1200e-2",
}

func TestNumbersAgreeWithFractions(t *testing.T) {
	for _, a := range samples {
		x, ok := Parse([]byte(a), new(Buffer))
		exactX, _ := new(big.Rat).SetString(a)
		if !ok || x.IsInteger() != exactX.IsInt() || x.Compare(OfRat(exactX)) != 0 {
			t.Errorf("%s: got %+v, %t; want the number", a, x, ok)
		}
		for _, bits := range []int{32, 64} {
			whole := exactX.Num()
			fits := exactX.IsInt() && whole.IsInt64() && (bits == 64 || whole.Int64() == int64(int32(whole.Int64())))
			if got, ok := ParseInt([]byte(a), bits); ok != fits || (ok && got != whole.Int64()) {
				t.Errorf("%s as int%d: got %d, %t; want it to fit: %t", a, bits, got, ok, fits)
			}
			fits = exactX.IsInt() && whole.Sign() >= 0 && whole.BitLen() <= bits
			if got, ok := ParseUint([]byte(a), bits); ok != fits || (ok && got != whole.Uint64()) {
				t.Errorf("%s as uint%d: got %d, %t; want it to fit: %t", a, bits, got, ok, fits)
			}
		}
		for _, b := range samples {
			y, _ := Parse([]byte(b), new(Buffer))
			exactY, _ := new(big.Rat).SetString(b)
			if got, want := x.Compare(y), exactX.Cmp(exactY); got != want {
				t.Errorf("comparing %s with %s: got %d, want %d", a, b, got, want)
			}
			if exactY.Sign() <= 0 {
				continue
			}
			if got, want := x.IsMultipleOf(y), new(big.Rat).Quo(exactX, exactY).IsInt(); got != want {
				t.Errorf("%s is a multiple of %s: got %t, want %t", a, b, got, want)
			}
		}
	}
}

func TestTextsThatAreNoNumbers(t *testing.T) {
	for _, text := range []string{"", "-", ".5", "+1", "1e", "1x", "1 ", "1e999999999", "NaN", "1,5"} {
		if n, ok := Parse([]byte(text), new(Buffer)); ok {
			t.Errorf("%q: got %+v, want no number", text, n)
		}
	}
}
