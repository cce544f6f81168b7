package avro

import (
	"fmt"
	"math/big"
	"strconv"
	"strings"
)

// Arithmetic on big numbers is quadratic, so a decimal beyond these limits is treated as bytes. 1,000 is PostgreSQL's limit too.
const (
	maxPrecision    = 1000
	maxDecimalBytes = 512
)

func decimalTypeOf(n *node) logicalType {
	precision, _ := integer(n.props.get("precision"), 32)
	scale, _ := integer(n.props.get("scale"), 32)
	if precision < 1 || precision > maxPrecision || scale < 0 || scale > precision || n.size > maxDecimalBytes {
		return logicalType{}
	}
	return logicalType{name: "decimal", precision: int(precision), scale: int(scale)}
}

func modulus(bytes int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(8*bytes)) }

// parseDecimal never rounds.
func (l logicalType) parseDecimal(n *node, v *value) ([]byte, error) {
	text, negative := strings.CutPrefix(strings.ToLower(v.text), "-")
	mantissa, exponentText, hasExponent := strings.Cut(text, "e")
	whole, fraction, _ := strings.Cut(mantissa, ".")
	exponent, err := strconv.ParseInt(exponentText, 10, 16)
	if (hasExponent && err != nil) || whole == "" || strings.Trim(whole+fraction, "0123456789") != "" {
		return nil, fmt.Errorf("%s is not a decimal number", excerpt(v))
	}
	// The unscaled value is digits followed by so many zeros.
	padded := strings.TrimLeft(whole+fraction, "0")
	digits := strings.TrimRight(padded, "0")
	zeros := l.scale + int(exponent) - len(fraction) + len(padded) - len(digits)
	switch {
	case digits == "":
		digits, zeros, negative = "0", 0, false
	case zeros < 0:
		return nil, fmt.Errorf("%s has more than %d digits after the point, the decimal's scale", excerpt(v), l.scale)
	case len(digits)+zeros > l.precision:
		return nil, fmt.Errorf("%s does not fit a decimal with precision %d and scale %d", excerpt(v), l.precision, l.scale)
	}
	unscaled, _ := new(big.Int).SetString(digits+strings.Repeat("0", zeros), 10)
	size := unscaled.BitLen()/8 + 1
	if negative {
		size = new(big.Int).Sub(unscaled, big.NewInt(1)).BitLen()/8 + 1
	}
	if n.kind == kindFixed {
		if size > n.size {
			return nil, fmt.Errorf("%s does not fit the %d bytes of %s", excerpt(v), n.size, n)
		}
		size = n.size
	}
	if negative {
		unscaled.Sub(modulus(size), unscaled)
	}
	return unscaled.FillBytes(make([]byte, size)), nil
}
