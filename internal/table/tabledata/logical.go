package tabledata

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"

	"millrace/internal/table/iceberg"
)

// ConnectTypes begins the names of Kafka Connect's own logical types.
const ConnectTypes = "org.apache.kafka.connect.data."

const (
	connectDecimal = ConnectTypes + "Decimal"
	// PostgreSQL's limits keep a few bytes from standing for a huge text.
	maxDecimalScale, maxDecimalBytes = 131072, 64 << 10
	maxPaddedBits                    = 4096
)

var errDecimalSize = errors.New("the decimal has too many digits")

// LogicalType is the name of a schema in Kafka Connect, with the parameters that matter for a column.
type LogicalType struct {
	Name string
	// Precision is 0 if a decimal declares none.
	Precision, Scale, Length int
	// Int16 is set for that literal type, which shares its Kind with int32.
	Int16 bool
}

// NewLogicalType reads the parameters of a Connect schema. parameter returns "" for one that is missing.
func NewLogicalType(name string, parameter func(string) string) LogicalType {
	number := func(name string) int {
		n, _ := strconv.ParseInt(parameter(name), 10, 32) // it is 0 if the parameter is missing
		return int(n)
	}
	return LogicalType{Name: name, Precision: number("connect.decimal.precision"), Scale: number("scale"), Length: number("length")}
}

// conversion turns a literal value, which is not null, into that of its column. It rejects what that cannot hold.
type conversion func(v *Value, a *Arena)

// withLogicalTypes gives the logical types of Connect and Debezium their column types. Others keep their literal types.
func withLogicalTypes(d Decoder) Decoder {
	t, convert := columnType(d.Type)
	if convert == nil {
		return Decoder{Type: t, Decode: d.Decode}
	}
	var v Value // a local variable would be allocated for each record
	return Decoder{Type: t, Decode: func(data []byte, a *Arena) (_ Value, err error) {
		if v, err = d.Decode(data, a); err == nil && v.Valid {
			convert(&v, a)
		}
		result := v
		v = Value{}
		return result, err
	}}
}

// columnType returns no conversion if the values stay as they are.
func columnType(t SourceType) (SourceType, conversion) {
	if column, convert := logicalColumn(t); column.Kind != 0 {
		column.Label = t.Label
		return column, convert
	}
	t.Fields = slices.Clone(t.Fields)
	parts := make([]conversion, len(t.Fields))
	for i := range t.Fields {
		t.Fields[i].Type, parts[i] = columnType(t.Fields[i].Type)
	}
	if !slices.ContainsFunc(parts, func(c conversion) bool { return c != nil }) {
		return t, nil
	}
	return t, func(v *Value, a *Arena) {
		for part, convert := range parts {
			for i := part; convert != nil && i < len(v.Items); i += len(parts) {
				if !v.Items[i].Valid {
					continue
				}
				clean := a.Clean()
				convert(&v.Items[i], a)
				a.Locate(clean, t.Fields[part].Name)
			}
		}
	}
}

// logicalColumn returns the zero type unless t is a known logical type with its proper literal type.
func logicalColumn(t SourceType) (SourceType, conversion) {
	switch name := t.Logical.Name; {
	case name == "":
	case t.Kind == iceberg.Int || t.Kind == iceberg.Long:
		return integerTimeColumn(name)
	case t.Kind == iceberg.String && name == "io.debezium.data.Uuid":
		return SourceType{Kind: iceberg.UUID}, parseUUID
	case t.Kind == iceberg.String:
		return textTimeColumn(name)
	case t.Kind == iceberg.Binary && name == connectDecimal:
		return decimalColumn(t.Logical)
	case t.Kind == iceberg.Binary && name == "io.debezium.data.Bits":
		return SourceType{Kind: iceberg.String}, func(v *Value, a *Arena) { *v = bitString(v.Bytes, t.Logical.Length) }
	case t.Kind == iceberg.Struct && name == "io.debezium.data.VariableScaleDecimal":
		return variableDecimalColumn(t)
	}
	return SourceType{}, nil
}

func parseUUID(v *Value, a *Arena) {
	const textBytes = 36
	var digits [textBytes]byte
	var id [textBytes / 2]byte
	n := 0
	for _, c := range v.Bytes[:min(len(v.Bytes), textBytes)] {
		if c != '-' {
			digits[n] = c
			n++
		}
	}
	if size, err := hex.Decode(id[:], digits[:n]); err != nil || size != 16 || len(v.Bytes) != textBytes {
		a.Reject(v, fmt.Errorf("%.40q is not a UUID", v.Bytes))
		return
	}
	*v = a.Copy(id[:16])
}

// decimalColumn has the most digits for a decimal that declares none, such as PostgreSQL's money. Where Iceberg has no
// such decimal, the column is text.
func decimalColumn(l LogicalType) (SourceType, conversion) {
	precision := l.Precision
	if precision <= 0 {
		precision = MaxPrecision
	}
	if precision = max(precision, l.Scale); precision <= MaxPrecision && l.Scale >= 0 {
		return SourceType{Kind: iceberg.Decimal, Precision: precision, Scale: l.Scale}, nil
	}
	return SourceType{Kind: iceberg.String}, func(v *Value, a *Arena) { setDecimalText(v, v.Bytes, int64(l.Scale), a) }
}

// variableDecimalColumn is text: each value has its own scale, and no decimal column holds them all.
func variableDecimalColumn(t SourceType) (SourceType, conversion) {
	scale, value := t.fieldIndex("scale"), t.fieldIndex("value")
	if min(scale, value) < 0 || t.Fields[scale].Type.Kind != iceberg.Int || t.Fields[value].Type.Kind != iceberg.Binary {
		return SourceType{}, nil
	}
	return SourceType{Kind: iceberg.String}, func(v *Value, a *Arena) {
		if !v.Items[scale].Valid || !v.Items[value].Valid {
			a.Reject(v, errors.New("the decimal lacks its scale or its value"))
			return
		}
		setDecimalText(v, v.Items[value].Bytes, v.Items[scale].Int, a)
	}
}

// setDecimalText writes an unscaled value in big-endian two's complement without an exponent.
func setDecimalText(v *Value, unscaled []byte, scale int64, a *Arena) {
	zeros := int(max(scale, -scale))
	if zeros > maxDecimalScale || len(unscaled) > maxDecimalBytes || a.Charge(zeros+3*len(unscaled)) != nil {
		a.Reject(v, errDecimalSize)
		return
	}
	n, sign := new(big.Int).SetBytes(unscaled), ""
	if len(unscaled) > 0 && unscaled[0] >= 0x80 {
		n.Sub(new(big.Int).Lsh(big.NewInt(1), uint(8*len(unscaled))), n)
		sign = "-"
	}
	digits := n.String()
	if scale > 0 {
		digits = strings.Repeat("0", max(zeros+1-len(digits), 0)) + digits
		digits = digits[:len(digits)-zeros] + "." + digits[len(digits)-zeros:]
	} else if n.Sign() != 0 {
		digits += strings.Repeat("0", zeros)
	}
	*v = BytesValue([]byte(sign + digits))
}

// bitString writes a little-endian number in binary, with the declared number of digits. A bit string without a maximum
// length declares the largest int, and Debezium does not send its leading zeros.
func bitString(littleEndian []byte, length int) Value {
	bigEndian := slices.Clone(littleEndian)
	slices.Reverse(bigEndian)
	digits := new(big.Int).SetBytes(bigEndian).Text(2)
	if length <= maxPaddedBits {
		digits = strings.Repeat("0", max(length-len(digits), 0)) + digits
	}
	return BytesValue([]byte(digits))
}
