package avro

import "math/big"

// Arithmetic on big numbers is quadratic, so a decimal beyond these limits is treated as bytes. 1,000 is PostgreSQL's limit too.
const (
	maxPrecision    = 1000
	maxDecimalBytes = 512
)

func decimalTypeOf(n *node) logicalType {
	precision, _ := integer(n.props.get("precision"), 32)
	scale, _ := integer(n.props.get("scale"), 32)
	if precision < 1 || precision > maxPrecision || scale < 0 || scale > precision || n.size > maxDecimalBytes {
		return logicalType{constraint: invalidDecimal}
	}
	return logicalType{name: "decimal", precision: int(precision), scale: int(scale)}
}

func modulus(bytes int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(8*bytes)) }
