package protobuf

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/table/tabledata"
)

var errMalformed = errors.New("the value is truncated or malformed")

// messageReader decodes a message for a table, without the allocations of a dynamic message.
type messageReader struct {
	fields    []fieldReader
	positions map[protowire.Number]int
	oneofs    int
}

type fieldReader struct {
	name                      string
	number                    protowire.Number
	kind                      protoreflect.Kind
	wireType                  protowire.Type
	repeated, isMap, required bool
	// implicit is set if an absent field has its zero value, rather than null.
	implicit bool
	oneof    int // or -1
	enum     protoreflect.EnumDescriptor
	message  func([]byte, *tabledata.Arena) (tabledata.Value, error)
}

func (r *messageReader) decode(data []byte, a *tabledata.Arena) (null tabledata.Value, _ error) {
	items, err := a.Values(len(r.fields) + r.oneofs)
	if err != nil {
		return null, err
	}
	// chosen has the position of the field that each oneof holds.
	items, chosen := items[:len(r.fields)], items[len(r.fields):]
	for len(data) > 0 {
		number, wireType, n := protowire.ConsumeTag(data)
		if n < 0 || number > protowire.MaxValidNumber {
			return null, errors.New("a field's tag is malformed")
		}
		data = data[n:]
		i, known := r.position(number)
		if !known {
			if n = protowire.ConsumeFieldValue(number, wireType, data); n < 0 {
				return null, tabledata.InField(strconv.Itoa(int(number)), errMalformed)
			}
			data, a.Undeclared = data[n:], true
			continue
		}
		f := &r.fields[i]
		if f.oneof >= 0 {
			if previous := chosen[f.oneof]; previous.Valid && previous.Int != int64(i) {
				items[previous.Int] = null
			}
			chosen[f.oneof] = tabledata.IntValue(int64(i))
		}
		clean := a.Clean()
		if data, err = f.read(&items[i], wireType, data, a); err != nil {
			return null, tabledata.InField(f.name, err)
		}
		a.Locate(clean, f.name)
	}
	for i := range items {
		clean := a.Clean()
		if err := r.fields[i].finish(&items[i], a); err != nil {
			return null, tabledata.InField(r.fields[i].name, err)
		}
		a.Locate(clean, r.fields[i].name)
	}
	return tabledata.Value{Valid: true, Items: items}, nil
}

func (r *messageReader) position(number protowire.Number) (int, bool) {
	if i := int(number) - 1; i < len(r.fields) && r.fields[i].number == number {
		return i, true
	}
	i, ok := r.positions[number]
	return i, ok
}

// read consumes what follows a tag.
func (f *fieldReader) read(v *tabledata.Value, got protowire.Type, data []byte, a *tabledata.Arena) (rest []byte, err error) {
	if got == f.wireType {
		return f.readOne(v, data, a)
	}
	if got != protowire.BytesType || !f.repeated || f.wireType == protowire.StartGroupType {
		return nil, fmt.Errorf("the value has wire type %d, and a field of type %s has wire type %d", got, f.kind, f.wireType)
	}
	packed, n := protowire.ConsumeBytes(data)
	if n < 0 {
		return nil, errMalformed
	}
	for len(packed) > 0 && err == nil {
		packed, err = f.readOne(v, packed, a)
	}
	return data[n:], err
}

func (f *fieldReader) readOne(v *tabledata.Value, data []byte, a *tabledata.Arena) (rest []byte, err error) {
	bits, content, n := f.consume(data)
	if n < 0 {
		return nil, errMalformed
	}
	switch {
	case f.isMap:
		err = f.appendEntry(v, content, a)
	case f.repeated:
		if v, err = a.Append(v); err == nil {
			err = f.set(v, bits, content, a)
		}
	case f.message == nil:
		err = f.set(v, bits, content, a)
	case v.Valid:
		err = merge(v, content, a)
	default:
		v.Valid, v.Bytes = true, slices.Clip(content)
	}
	return data[n:], err
}

// merge appends another occurrence of a message, for finish to decode. The previous one, which begins at v.Int, must be complete.
func merge(v *tabledata.Value, content []byte, a *tabledata.Arena) error {
	for previous := v.Bytes[v.Int:]; len(previous) > 0; {
		_, _, n := protowire.ConsumeField(previous)
		if n < 0 {
			return errMalformed
		}
		previous = previous[n:]
	}
	v.Int, v.Bytes = int64(len(v.Bytes)), append(v.Bytes, content...)
	return a.Charge(len(content))
}

func (f *fieldReader) consume(data []byte) (bits uint64, content []byte, n int) {
	switch f.wireType {
	case protowire.VarintType:
		bits, n = protowire.ConsumeVarint(data)
	case protowire.Fixed32Type:
		half, n := protowire.ConsumeFixed32(data)
		return uint64(half), nil, n
	case protowire.Fixed64Type:
		bits, n = protowire.ConsumeFixed64(data)
	case protowire.BytesType:
		content, n = protowire.ConsumeBytes(data)
	default:
		content, n = protowire.ConsumeGroup(f.number, data)
	}
	return bits, content, n
}

func (f *fieldReader) appendEntry(v *tabledata.Value, content []byte, a *tabledata.Arena) error {
	entry, err := f.message(content, a)
	if err != nil {
		return err
	}
	for _, part := range entry.Items {
		item, err := a.Append(v)
		if err != nil {
			return err
		}
		*item = part
	}
	return nil
}

func (f *fieldReader) finish(v *tabledata.Value, a *tabledata.Arena) error {
	switch {
	case f.repeated:
		v.Valid = true
	case !v.Valid && f.required:
		return errors.New("the required field is missing")
	case !v.Valid && f.implicit, v.Valid && f.message != nil:
		return f.set(v, 0, v.Bytes, a)
	}
	return nil
}

func (f *fieldReader) set(v *tabledata.Value, bits uint64, content []byte, a *tabledata.Arena) (err error) {
	v.Valid = true
	switch f.kind {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		*v, err = f.message(content, a)
	case protoreflect.StringKind, protoreflect.BytesKind:
		v.Bytes = content
	case protoreflect.BoolKind:
		v.Int = int64(min(bits, 1))
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind:
		v.Int = int64(int32(bits))
	case protoreflect.Uint32Kind, protoreflect.Fixed32Kind:
		v.Int = int64(uint32(bits))
	case protoreflect.Sint32Kind:
		v.Int = protowire.DecodeZigZag(bits & math.MaxUint32)
	case protoreflect.Sint64Kind:
		v.Int = protowire.DecodeZigZag(bits)
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		var unscaled [9]byte
		binary.BigEndian.PutUint64(unscaled[1:], bits)
		*v = a.Copy(unscaled[:])
	case protoreflect.FloatKind:
		*v = tabledata.FloatValue(float64(math.Float32frombits(uint32(bits))))
	case protoreflect.EnumKind:
		*v = a.Copy([]byte(f.enumName(protoreflect.EnumNumber(bits))))
		err = a.Charge(len(v.Bytes))
	default:
		v.Int = int64(bits)
	}
	return err
}

func (f *fieldReader) enumName(number protoreflect.EnumNumber) string {
	if value := f.enum.Values().ByNumber(number); value != nil {
		return string(value.Name())
	}
	return strconv.Itoa(int(number))
}
