package avro

import (
	"math/big"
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
		return logicalType{constraint: invalidDecimal}
	}
	return logicalType{name: "decimal", precision: int(precision), scale: int(scale)}
}

// variableScaleDecimal is Debezium's record of a scale, and of an unscaled value in bytes.
const variableScaleDecimal = "io.debezium.data.VariableScaleDecimal"

// marksDecimal reports whether the attributes of a type or a field, which may be nil, say that it is a decimal.
func marksDecimal(props *value) bool {
	if props == nil {
		return false
	}
	logical, _ := props.getString("logicalType")
	connect, _ := props.getString("connect.name")
	class, _ := props.getString("java-class")
	return strings.Contains(strings.ToLower(logical), "decimal") || strings.HasSuffix(connect, "Decimal") ||
		class == "java.math.BigDecimal" || (props.get("precision") != nil && props.get("scale") != nil)
}

func (n *node) isBinary() bool { return n.kind == kindBytes || n.kind == kindFixed }

// markDecimalFields finds the bytes that a field or its record marks as a decimal. Avro ignores such marks, so digits
// would be stored as their characters.
func markDecimalFields(record *node) {
	whole := record.fullName == variableScaleDecimal || marksDecimal(record.props)
	for _, f := range record.fields {
		if whole || marksDecimal(f.props) {
			markDecimal(f.typ)
		}
	}
}

// markDecimal marks a type, or its branches and elements.
func markDecimal(n *node) {
	if n.isBinary() && n.logical == (logicalType{}) {
		n.logical.constraint = invalidDecimal
	}
	if n.element != nil {
		markDecimal(n.element)
	}
	for _, branch := range n.branches {
		markDecimal(branch)
	}
}

func modulus(bytes int) *big.Int { return new(big.Int).Lsh(big.NewInt(1), uint(8*bytes)) }
