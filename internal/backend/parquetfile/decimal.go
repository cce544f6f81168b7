package parquetfile

import (
	"math"

	"github.com/parquet-go/parquet-go"
)

// decimalStorage returns the smallest physical type for the digits and a sign.
func decimalStorage(precision int) parquet.Type {
	switch {
	case precision <= 9:
		return parquet.Int32Type
	case precision <= 18:
		return parquet.Int64Type
	}
	bits := float64(precision)*math.Log2(10) + 1
	return parquet.FixedLenByteArrayType(int(math.Ceil(bits / 8)))
}

// signByte returns the byte that extends a big-endian two's complement number.
func signByte(b []byte) byte {
	if len(b) > 0 && b[0] >= 0x80 {
		return 0xff
	}
	return 0
}

// trimSign returns the shortest form of a big-endian two's complement number.
func trimSign(b []byte) []byte {
	for len(b) > 1 && b[0] == signByte(b[1:]) {
		b = b[1:]
	}
	return b
}

// decimalInt converts a big-endian two's complement number of at most eight bytes.
func decimalInt(b []byte) int64 {
	n := int64(int8(signByte(b)))
	for _, digit := range b {
		n = n<<8 | int64(digit)
	}
	return n
}
