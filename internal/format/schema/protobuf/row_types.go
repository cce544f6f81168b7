package protobuf

import (
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/schema"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
)

// RowMessage implements tabledata.Source.
func (s *parsed) RowMessage(payload []byte, mixedIndexes bool) (string, []byte, error) {
	r, err := s.messageOf(payload)
	if err != nil {
		return "", nil, err
	}
	return string(r.message.FullName()), r.data, r.checkAmbiguity(mixedIndexes)
}

// RowDecoder implements tabledata.Source.
func (s *parsed) RowDecoder(message string) (tabledata.Decoder, error) {
	m, err := s.messageNamed(message)
	if err != nil {
		return tabledata.Decoder{}, err
	}
	b := columnBuilder{schema: s, enclosing: map[protoreflect.FullName]bool{}}
	decoder, err := b.message(m, 0)
	decoder.Type.Name, decoder.Type.Label = string(m.FullName()), string(m.Name())
	return decoder, err
}

type columnBuilder struct {
	schema    *parsed
	budget    tabledata.TypeBudget
	enclosing map[protoreflect.FullName]bool
}

func (b *columnBuilder) message(m protoreflect.MessageDescriptor, depth int) (tabledata.Decoder, error) {
	if err := b.budget.Add(depth); err != nil {
		return tabledata.Decoder{}, err
	}
	name := m.FullName()
	if (b.enclosing[name] && !m.IsMapEntry()) || m.ParentFile().Path() == "google/protobuf/struct.proto" {
		return b.schema.jsonColumn(m), nil
	}
	if typ, convert := primitiveFor(m); convert != nil {
		// Its fields are scalars, and not columns.
		inner, err := new(columnBuilder).fields(m, 0)
		return tabledata.Decoder{Type: typ, Decode: func(data []byte, a *tabledata.Arena) (tabledata.Value, error) {
			v, err := inner.Decode(data, a)
			if err != nil {
				return v, err
			}
			v, err = convert(v.Items, a)
			if err != nil {
				a.Reject(&v, err)
			}
			return v, nil
		}}, err
	}
	b.enclosing[name] = true
	defer delete(b.enclosing, name)
	return b.fields(m, depth)
}

func (b *columnBuilder) fields(m protoreflect.MessageDescriptor, depth int) (tabledata.Decoder, error) {
	typ := tabledata.SourceType{Kind: iceberg.Struct, Message: string(m.FullName())}
	r := &messageReader{positions: map[protowire.Number]int{}, oneofs: m.Oneofs().Len()}
	for i := range m.Fields().Len() {
		d := m.Fields().Get(i)
		f, t, err := b.field(d, depth+1)
		if err != nil {
			return tabledata.Decoder{}, err
		}
		f.implicit = f.implicit || m.IsMapEntry()
		r.fields, r.positions[d.Number()] = append(r.fields, f), i
		typ.Fields = append(typ.Fields, tabledata.SourceField{Name: f.name, Number: int(d.Number()), Type: t})
	}
	return tabledata.Decoder{Type: typ, Decode: r.decode}, nil
}

func (b *columnBuilder) field(d protoreflect.FieldDescriptor, depth int) (f fieldReader, t tabledata.SourceType, err error) {
	f = fieldReader{
		name: string(d.Name()), number: d.Number(), kind: d.Kind(), wireType: wireTypeOf(d.Kind()), enum: d.Enum(), oneof: -1,
		repeated: d.Cardinality() == protoreflect.Repeated, required: d.Cardinality() == protoreflect.Required,
		isMap: d.IsMap(), implicit: !d.HasPresence(),
	}
	if oneof := d.ContainingOneof(); oneof != nil {
		f.oneof = oneof.Index()
	}
	if d.IsList() {
		if err := b.budget.Add(depth); err != nil {
			return f, t, err
		}
		depth++
	}
	if d.Message() == nil {
		t, err = scalarType(d.Kind()), b.budget.Add(depth)
	} else {
		var inner tabledata.Decoder
		inner, err = b.message(d.Message(), depth)
		t, f.message = inner.Type, inner.Decode
	}
	switch {
	case err != nil:
	case d.IsMap():
		t = tabledata.MapOf(t.Fields[0].Type, t.Fields[1].Type)
	case d.IsList():
		t = tabledata.ListOf(t)
	}
	return f, t, err
}

func scalarType(kind protoreflect.Kind) (t tabledata.SourceType) {
	switch kind {
	case protoreflect.BoolKind:
		t.Kind = iceberg.Boolean
	case protoreflect.Int32Kind, protoreflect.Sint32Kind, protoreflect.Sfixed32Kind:
		t.Kind = iceberg.Int
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		t.Kind, t.Precision = iceberg.Decimal, 20
	case protoreflect.FloatKind:
		t.Kind = iceberg.Float
	case protoreflect.DoubleKind:
		t.Kind = iceberg.Double
	case protoreflect.StringKind, protoreflect.EnumKind:
		t.Kind = iceberg.String
	case protoreflect.BytesKind:
		t.Kind = iceberg.Binary
	default:
		t.Kind = iceberg.Long
	}
	return t
}

// jsonColumn holds a recursive or free-form message.
func (s *parsed) jsonColumn(m protoreflect.MessageDescriptor) tabledata.Decoder {
	decode := func(data []byte, a *tabledata.Arena) (_ tabledata.Value, err error) {
		defer recoverAsError(&err)
		if len(data) == 0 && m.FullName() == "google.protobuf.Value" { // it has no JSON
			a.Inexact = true
			return tabledata.Value{}, nil
		}
		w := &walker{extensions: s.types, estimate: true}
		if err := w.check(m, data); err != nil {
			return tabledata.Value{}, err
		}
		if err := a.Charge(w.cost); err != nil {
			return tabledata.Value{}, err
		}
		text, err := s.toJSON(m, data, schema.Options{})
		if err != nil {
			var null tabledata.Value
			a.Reject(&null, err)
			return null, nil
		}
		a.Undeclared = a.Undeclared || w.sawUnknown
		return tabledata.BytesValue(text), a.Charge(len(text))
	}
	return tabledata.Decoder{Type: tabledata.JSONText(), Decode: decode}
}

// conversion turns the fields of a well-known message into a primitive. An error rejects only that value.
type conversion func(fields []tabledata.Value, a *tabledata.Arena) (tabledata.Value, error)

func unwrap(fields []tabledata.Value, _ *tabledata.Arena) (tabledata.Value, error) {
	return fields[0], nil
}

// primitiveFor returns the conversion of a well-known message to a primitive column, or nil.
func primitiveFor(m protoreflect.MessageDescriptor) (tabledata.SourceType, conversion) {
	const int32Kind = protoreflect.Int32Kind
	switch name := m.FullName(); {
	case m.ParentFile().Path() == "google/protobuf/wrappers.proto":
		return scalarType(m.Fields().Get(0).Kind()), unwrap
	case name == "google.protobuf.Timestamp" && hasFields(m, protoreflect.Int64Kind, int32Kind):
		return tabledata.SourceType{Kind: iceberg.TimestampTZ}, timestampValue
	case name == "google.type.Date" && hasFields(m, int32Kind, int32Kind, int32Kind):
		return tabledata.SourceType{Kind: iceberg.Date}, dateValue
	case name == "confluent.type.Decimal" && hasFields(m, protoreflect.BytesKind, protoreflect.Uint32Kind, int32Kind):
		return tabledata.SourceType{Kind: iceberg.String}, decimalText
	}
	return tabledata.SourceType{}, nil
}

// hasFields guards against a schema's own message with a well-known name.
func hasFields(m protoreflect.MessageDescriptor, want ...protoreflect.Kind) bool {
	var got []protoreflect.Kind
	for i := range m.Fields().Len() {
		f := m.Fields().Get(i)
		if f.IsList() || int(f.Number()) != i+1 {
			return false
		}
		got = append(got, f.Kind())
	}
	return slices.Equal(got, want)
}

func timestampValue(fields []tabledata.Value, a *tabledata.Arena) (tabledata.Value, error) {
	const first, last = -62_135_596_800, 253_402_300_799 // the years 1 to 9999
	seconds, nanos := fields[0].Int, fields[1].Int
	if seconds < first || seconds > last || nanos < 0 || nanos >= 1e9 {
		return tabledata.Value{}, fmt.Errorf("%d seconds and %d nanoseconds are out of range for a Timestamp", seconds, nanos)
	}
	a.Inexact = a.Inexact || nanos%1000 != 0
	return tabledata.IntValue(seconds*1e6 + nanos/1000), nil
}

func dateValue(fields []tabledata.Value, a *tabledata.Arena) (tabledata.Value, error) {
	year, month, day := int(fields[0].Int), time.Month(fields[1].Int), int(fields[2].Int)
	if year == 0 && month == 0 && day == 0 {
		a.Inexact = true // null also stands for an absent field
		return tabledata.Value{}, nil
	}
	t := time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
	if year < 1 || year > 9999 || t.Month() != month || t.Day() != day {
		return tabledata.Value{}, fmt.Errorf("%04d-%02d-%02d is not a complete, valid date", year, month, day)
	}
	return tabledata.IntValue(t.Unix() / 86400), nil
}

// decimalText returns text because each value has its own scale.
func decimalText(fields []tabledata.Value, a *tabledata.Arena) (tabledata.Value, error) {
	const maxBytes, maxScale = 128, 300
	data, scale := fields[0].Bytes, int(fields[2].Int)
	if len(data) > maxBytes || scale > maxScale || scale < -maxScale {
		return tabledata.Value{}, errors.New("the decimal has more than 300 digits")
	}
	unscaled := new(big.Int).SetBytes(data)
	if len(data) > 0 && data[0] >= 0x80 {
		unscaled.Sub(unscaled, new(big.Int).Lsh(big.NewInt(1), uint(8*len(data))))
	}
	// The text shows neither a negative scale, nor a precision other than its own.
	precision, digits := int(fields[1].Int), len(strings.TrimPrefix(unscaled.String(), "-"))
	a.Inexact = a.Inexact || scale < 0 || (precision != 0 && precision != digits)
	if scale < 0 {
		return tabledata.BytesValue([]byte(unscaled.String() + strings.Repeat("0", -scale))), nil
	}
	divisor := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(scale)), nil)
	return tabledata.BytesValue([]byte(new(big.Rat).SetFrac(unscaled, divisor).FloatString(scale))), nil
}
