package tabledata

import (
	"crypto/sha256"
	"encoding/binary"
	"math"

	"millrace/internal/table/iceberg"
)

// Digest identifies the content of a row.
type Digest [16]byte

// Hash returns a digest that survives a data file, and added, renamed and promoted columns. It leaves out kafka_error, which depends
// on the release and on what the registry had at the time. So an error row has the digest of Converter.Raw.
func Hash(s iceberg.Schema, row Row) Digest {
	b := make([]byte, 0, 512)
	for i := range s.Fields {
		if f := &s.Fields[i]; f.Name != ErrorColumn {
			b = appendField(b, f, &row[i])
		}
	}
	sum := sha256.Sum256(b)
	return Digest(sum[:])
}

// appendField writes nothing for null. The byte 0, which begins no field, ends a struct and an item.
func appendField(b []byte, f *iceberg.Field, v *Value) []byte {
	if !v.Valid {
		return b
	}
	b = binary.AppendUvarint(b, uint64(f.ID)+1)
	switch fields := f.Type.Fields; f.Type.Kind {
	case iceberg.Struct:
		for i := range v.Items {
			b = appendField(b, &fields[i], &v.Items[i])
		}
		return append(b, 0)
	case iceberg.List, iceberg.Map:
		b = binary.AppendUvarint(b, uint64(len(v.Items)))
		for i := range v.Items {
			b = append(appendField(b, &fields[i%len(fields)], &v.Items[i]), 0)
		}
		return b
	case iceberg.Decimal:
		return appendSized(b, shortestDecimal(v.Bytes))
	case iceberg.String, iceberg.UUID, iceberg.Fixed, iceberg.Binary:
		return appendSized(b, v.Bytes)
	case iceberg.Float, iceberg.Double:
		if math.IsNaN(math.Float64frombits(uint64(v.Int))) {
			return binary.AppendVarint(b, FloatValue(math.NaN()).Int)
		}
	}
	return binary.AppendVarint(b, v.Int)
}

func appendSized(b, data []byte) []byte {
	return append(binary.AppendUvarint(b, uint64(len(data))), data...)
}
