package protobuf

import (
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"math"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/decimal"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// scalar writes a value without its tag, and reports whether it is its type's zero.
func (e *encoder) scalar(f *inputField, v document.Value) (zero bool, _ *fieldError) {
	text, quoted := v.Raw(), v.Kind() == document.String
	if quoted {
		var err error
		if text, err = schema.Unquote(text, &e.text); err != nil {
			return false, &fieldError{err: err}
		}
	}
	var bits uint64
	ok := quoted
	switch f.kind {
	case protoreflect.StringKind:
		e.out = protowire.AppendBytes(e.out, text)
	case protoreflect.BytesKind:
		ok = quoted && e.base64(text)
	case protoreflect.EnumKind:
		return e.enum(f, v, text)
	case protoreflect.BoolKind:
		bits = protowire.EncodeBool(v.Kind() == document.True)
		ok = v.Kind() == document.True || v.Kind() == document.False
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		bits, ok = floatBits(f.kind, text, v.Kind())
	default:
		bits, ok = integerBits(f.kind, text)
		ok = ok && (!quoted || isJSONNumber(text))
	}
	if !ok {
		return false, expected(f.kind.String(), v)
	}
	if f.kind == protoreflect.StringKind || f.kind == protoreflect.BytesKind {
		return len(text) == 0, nil
	}
	e.bits(f.kind, bits)
	return bits == 0, nil
}

// bits writes a number in its wire type.
func (e *encoder) bits(kind protoreflect.Kind, bits uint64) {
	switch wire := wireTypeOf(kind); {
	case wire == protowire.Fixed32Type:
		e.out = protowire.AppendFixed32(e.out, uint32(bits))
	case wire == protowire.Fixed64Type:
		e.out = protowire.AppendFixed64(e.out, bits)
	case kind == protoreflect.Sint32Kind || kind == protoreflect.Sint64Kind:
		e.out = binary.AppendVarint(e.out, int64(bits))
	default:
		e.out = binary.AppendUvarint(e.out, bits)
	}
}

// isJSONNumber reports whether the text of a string is a number of JSON.
func isJSONNumber(text []byte) bool {
	valid, compact := document.Check(text)
	return valid && compact && (text[0] == '-' || text[0]-'0' <= 9)
}

func isUnsigned(kind protoreflect.Kind) bool {
	return kind == protoreflect.Uint32Kind || kind == protoreflect.Uint64Kind ||
		kind == protoreflect.Fixed32Kind || kind == protoreflect.Fixed64Kind
}

func integerBits(kind protoreflect.Kind, text []byte) (uint64, bool) {
	size := 32
	switch kind {
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind, protoreflect.Uint64Kind,
		protoreflect.Fixed64Kind:
		size = 64
	}
	if isUnsigned(kind) {
		return decimal.ParseUint(text, size)
	}
	i, ok := decimal.ParseInt(text, size)
	return uint64(i), ok
}

func floatBits(kind protoreflect.Kind, text []byte, got document.Kind) (uint64, bool) {
	named := string(text) == "NaN" || string(text) == "Infinity" || string(text) == "-Infinity"
	if got != document.Number && !named && !isJSONNumber(text) {
		return 0, false
	}
	if kind == protoreflect.FloatKind {
		f, err := strconv.ParseFloat(string(text), 32)
		return uint64(math.Float32bits(float32(f))), err == nil
	}
	f, err := strconv.ParseFloat(string(text), 64)
	return math.Float64bits(f), err == nil
}

// base64 writes bytes that are in either alphabet, with or without padding.
func (e *encoder) base64(text []byte) bool {
	alphabet, unpadded := base64.StdEncoding, base64.RawStdEncoding
	if bytes.IndexByte(text, '-') >= 0 || bytes.IndexByte(text, '_') >= 0 {
		alphabet, unpadded = base64.URLEncoding, base64.RawURLEncoding
	}
	if len(text)%4 != 0 {
		alphabet = unpadded
	}
	var err error
	content := e.open()
	e.out, err = alphabet.AppendDecode(e.out, text)
	e.close(content)
	return err == nil
}

// enum refuses a number that a closed enum lacks, since readers would see the field's default instead.
func (e *encoder) enum(f *inputField, v document.Value, text []byte) (zero bool, _ *fieldError) {
	enum := f.descriptor.Enum()
	var number int64
	ok := v.Kind() == document.Null && f.takesNull
	if v.Kind() == document.Number {
		number, ok = decimal.ParseInt(text, 32)
		ok = ok && !isUnknownIn(enum, protoreflect.EnumNumber(number))
	} else if value := enum.Values().ByName(protoreflect.Name(text)); value != nil && v.Kind() == document.String {
		number, ok = int64(value.Number()), true
	}
	if !ok {
		return false, expected("a value of the enum "+string(enum.FullName()), v)
	}
	e.bits(f.kind, uint64(number))
	return number == 0, nil
}

// isUnknownIn reports whether an enum is closed, as in proto2, and lacks a number.
func isUnknownIn(enum protoreflect.EnumDescriptor, number protoreflect.EnumNumber) bool {
	return enum.IsClosed() && enum.Values().ByNumber(number) == nil
}

// parseKey reads the name of a map's entry.
func parseKey(kind protoreflect.Kind, name document.Value) (inputEntry, *fieldError) {
	text, err := schema.Unquote(name.Raw(), nil)
	if err != nil {
		return inputEntry{}, &fieldError{err: err}
	}
	entry, ok := inputEntry{name: name}, true
	switch kind {
	case protoreflect.StringKind:
		entry.text = text
	case protoreflect.BoolKind:
		entry.bits, ok = protowire.EncodeBool(string(text) == "true"), string(text) == "true" || string(text) == "false"
	default:
		entry.bits, ok = integerBits(kind, bytes.TrimPrefix(text, []byte("+")))
		ok = ok && !bytes.ContainsAny(text, ".eE")
	}
	if !ok {
		return inputEntry{}, expected("a key of type "+kind.String(), name)
	}
	entry.order = entry.bits
	if !isUnsigned(kind) {
		entry.order ^= 1 << 63 // negative numbers first
	}
	return entry, nil
}
