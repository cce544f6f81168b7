package protobuf

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/binary"
	"math"
	"slices"
	"strconv"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/document"
)

// bitsOf returns a number or a Boolean in 64 bits, with its sign extended. The data is well-formed, or nil for 0.
func (f *fieldView) bitsOf(data []byte) (bits uint64) {
	switch {
	case data == nil:
		return 0
	case f.wireType == protowire.Fixed32Type:
		bits = uint64(binary.LittleEndian.Uint32(data))
	case f.wireType == protowire.Fixed64Type:
		bits = binary.LittleEndian.Uint64(data)
	default:
		bits, _ = protowire.ConsumeVarint(data)
	}
	switch f.kind {
	case protoreflect.BoolKind:
		return min(bits, 1)
	case protoreflect.Int32Kind, protoreflect.Sfixed32Kind, protoreflect.EnumKind:
		return uint64(int32(bits))
	case protoreflect.Uint32Kind:
		return uint64(uint32(bits))
	case protoreflect.Sint32Kind:
		return uint64(protowire.DecodeZigZag(uint64(uint32(bits))))
	case protoreflect.Sint64Kind:
		return uint64(protowire.DecodeZigZag(bits))
	}
	return bits
}

func (f *fieldView) unsigned64() bool {
	return f.kind == protoreflect.Uint64Kind || f.kind == protoreflect.Fixed64Kind
}

// scalar writes a value as Protobuf's JSON mapping says. For nil it writes the default.
func (d *decoder) scalar(f *fieldView, data []byte) *fieldError {
	if data != nil {
		if e := d.charge(valueCost + len(data)); e != nil {
			return e
		}
	}
	out := d.out
	switch f.kind {
	case protoreflect.StringKind:
		return d.text(data)
	case protoreflect.BytesKind:
		out.Add(document.Base64, append(base64.StdEncoding.AppendEncode(append(out.Text, '"'), data), '"'))
	case protoreflect.BoolKind:
		out.AddBool(f.bitsOf(data) != 0)
	case protoreflect.FloatKind:
		addFloat(out, float64(math.Float32frombits(uint32(f.bitsOf(data)))), 32)
	case protoreflect.DoubleKind:
		addFloat(out, math.Float64frombits(f.bitsOf(data)), 64)
	case protoreflect.EnumKind:
		d.enum(f, data)
	case protoreflect.Int64Kind, protoreflect.Sint64Kind, protoreflect.Sfixed64Kind, protoreflect.Uint64Kind,
		protoreflect.Fixed64Kind:
		addQuotedInteger(out, f, f.bitsOf(data))
	default:
		out.Add(document.Number, strconv.AppendInt(out.Text, int64(f.bitsOf(data)), 10))
	}
	return nil
}

func (d *decoder) text(data []byte) *fieldError {
	if err := d.memory.CoverString(d.out.Size(), data, false); err != nil {
		return &fieldError{err: err}
	}
	text, valid := document.AppendQuoted(d.out.Text, data, document.Minimal)
	if !valid {
		return failure("the string is not valid UTF-8")
	}
	d.out.Add(document.String, text)
	return nil
}

func addQuotedInteger(out *document.Document, f *fieldView, bits uint64) {
	b := append(out.Text, '"')
	if f.unsigned64() {
		b = strconv.AppendUint(b, bits, 10)
	} else {
		b = strconv.AppendInt(b, int64(bits), 10)
	}
	out.Add(document.Integer, append(b, '"'))
}

func (d *decoder) enum(f *fieldView, data []byte) {
	number := protoreflect.EnumNumber(f.bitsOf(data))
	if data == nil {
		number = f.descriptor.Default().Enum()
	}
	switch value := f.enum.ByNumber(number); {
	case f.null:
		d.out.AddNull()
	case value == nil:
		d.out.Add(document.Number, strconv.AppendInt(d.out.Text, int64(number), 10))
	default:
		d.cost += len(value.Name())
		at := d.out.Position()
		d.out.Add(document.Symbol, append(append(append(d.out.Text, '"'), value.Name()...), '"'))
		d.out.Annotate(at, document.Note{Number: int32(number)})
	}
}

// addFloat writes a number as encoding/json does.
func addFloat(out *document.Document, f float64, bits int) {
	size := math.Abs(f)
	plain := size == 0 || (size >= 1e-6 && size < 1e21)
	if bits == 32 {
		plain = size == 0 || (float32(size) >= 1e-6 && float32(size) < 1e21)
	}
	switch {
	case plain:
		out.Add(document.Double, strconv.AppendFloat(out.Text, f, 'f', -1, bits))
	case math.IsNaN(f):
		out.Add(document.NonFinite, append(out.Text, `"NaN"`...))
	case math.IsInf(f, 1):
		out.Add(document.NonFinite, append(out.Text, `"Infinity"`...))
	case math.IsInf(f, -1):
		out.Add(document.NonFinite, append(out.Text, `"-Infinity"`...))
	default:
		b := strconv.AppendFloat(out.Text, f, 'e', -1, bits)
		if n := len(b); string(b[n-4:n-1]) == "e-0" {
			b = append(b[:n-2], b[n-1])
		}
		out.Add(document.Double, b)
	}
}

// mapEntry has a key in text or in bits, and the occurrences of its value.
type mapEntry struct {
	text  []byte
	bits  uint64
	value []occurrence
}

// entries writes a map with its keys sorted. The last entry of a key counts.
func (d *decoder) entries(m *messageView, values []occurrence) *fieldError {
	key, value := m.dense[1], m.dense[2]
	var few [8]mapEntry
	entries, base := few[:0], len(d.stack)
	d.depth++
	for i := range values {
		all, e := d.split(m, values[i:i+1])
		if e != nil {
			return e
		}
		d.skipped = d.skipped || len(valuesOf(all, key)) > 1
		entry := mapEntry{text: lastData(valuesOf(all, key)), value: valuesOf(all, value)}
		if key.kind != protoreflect.StringKind {
			entry.text, entry.bits = nil, key.bitsOf(entry.text)
		}
		entries = append(entries, entry)
	}
	compare := func(a, b mapEntry) int {
		if key.unsigned64() {
			return cmp.Compare(a.bits, b.bits)
		}
		return cmp.Or(cmp.Compare(int64(a.bits), int64(b.bits)), bytes.Compare(a.text, b.text))
	}
	slices.SortStableFunc(entries, compare)
	opened := d.out.Open(document.Object)
	for i, entry := range entries {
		if i+1 < len(entries) && compare(entry, entries[i+1]) == 0 {
			d.skipped = true
			continue
		}
		if e := d.key(key, entry); e != nil {
			return locate(e, key)
		}
		if e := d.field(value, entry.value); e != nil {
			return locate(e, value)
		}
	}
	d.out.Close(document.Object, opened)
	d.depth--
	d.stack = d.stack[:base]
	return nil
}

func (d *decoder) key(f *fieldView, entry mapEntry) (e *fieldError) {
	d.out.Separate()
	switch f.kind {
	case protoreflect.StringKind:
		e = d.scalar(f, entry.text)
	case protoreflect.BoolKind:
		d.out.Add(document.String, append(strconv.AppendBool(append(d.out.Text, '"'), entry.bits != 0), '"'))
	default:
		addQuotedInteger(d.out, f, entry.bits)
	}
	d.out.Text = append(d.out.Text, ':')
	return e
}

// valuesOf returns the occurrences of a field among the sorted ones of its message.
func valuesOf(all []occurrence, f *fieldView) []occurrence {
	for len(all) > 0 && all[0].field != f {
		all = all[1:]
	}
	values, _ := cut(all, f)
	return values
}
