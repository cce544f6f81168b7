package protobuf

import (
	"math"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"google.golang.org/protobuf/reflect/protoreflect"

	"millrace/internal/format/document"
)

// specialForms has the types of google.protobuf whose JSON is no object of their fields, with the kinds of these.
var specialForms = map[protoreflect.Name]string{
	"Any": "string bytes", "Timestamp": "int64 int32", "Duration": "int64 int32", "FieldMask": "string",
	"Struct": "message", "ListValue": "message", "Value": "enum double string bool message message",
	"BoolValue": "bool", "Int32Value": "int32", "Int64Value": "int64", "UInt32Value": "uint32", "UInt64Value": "uint64",
	"FloatValue": "float", "DoubleValue": "double", "StringValue": "string", "BytesValue": "bytes",
}

// impostor stands for a message that has the name of a well-known type, but other fields.
const impostor = "?"

// specialName returns the name of a message in specialForms, impostor, or "".
func specialName(m protoreflect.MessageDescriptor) protoreflect.Name {
	form, ok := specialForms[m.Name()]
	if !ok || m.FullName().Parent() != "google.protobuf" {
		return ""
	}
	kinds := strings.Fields(form)
	if m.Fields().Len() != len(kinds) {
		return impostor
	}
	for i, kind := range kinds {
		if f := m.Fields().ByNumber(protoreflect.FieldNumber(i + 1)); f == nil || f.Kind().String() != kind {
			return impostor
		}
	}
	return m.Name()
}

func (d *decoder) wellKnown(m *messageView, all []occurrence) *fieldError {
	switch m.wellKnown {
	case impostor:
		return failure("the decoder cannot process this schema: %s has other fields than the well-known type",
			m.descriptor.FullName())
	case "Any":
		d.skipped = d.skipped || len(valuesOf(all, m.dense[1])) > 1
		return d.any(lastData(valuesOf(all, m.dense[1])), lastData(valuesOf(all, m.dense[2])))
	case "Timestamp", "Duration":
		seconds := int64(m.dense[1].bitsOf(lastData(valuesOf(all, m.dense[1]))))
		nanos := int64(m.dense[2].bitsOf(lastData(valuesOf(all, m.dense[2]))))
		if m.wellKnown == "Duration" {
			return d.duration(seconds, nanos)
		}
		return d.timestamp(seconds, nanos)
	case "FieldMask":
		return d.fieldMask(valuesOf(all, m.dense[1]))
	case "Value":
		if len(all) == 0 {
			return failure("a google.protobuf.Value has none of its fields set")
		}
		f := all[0].field
		values := valuesOf(all, f)
		if f.kind == protoreflect.DoubleKind {
			if n := math.Float64frombits(f.bitsOf(lastData(values))); math.IsNaN(n) || math.IsInf(n, 0) {
				return failure("a google.protobuf.Value cannot be %v", n)
			}
			// It stands for a JSON number, which is an integer to a filter if it is whole.
			defer d.out.Retype(document.Number)
		}
		return d.field(f, values)
	}
	return d.field(m.dense[1], valuesOf(all, m.dense[1]))
}

func (d *decoder) any(url, content []byte) *fieldError {
	if len(url) == 0 && len(content) == 0 {
		d.out.Close(document.Object, d.out.Open(document.Object))
		return nil
	}
	t, err := d.types.FindMessageByURL(string(url))
	if err != nil || !utf8.Valid(url) {
		return failure("a %s holds the type %q, which the schema neither declares nor imports", anyName,
			shorten(string(url)))
	}
	if d.anyDepth >= maxAnyNesting {
		return failure("%s is nested more than %d deep", anyName, maxAnyNesting)
	}
	m, parts, depth := d.viewOf(t.Descriptor()), []occurrence{{data: content}}, d.depth
	d.anyDepth, d.depth = d.anyDepth+1, 0 // the content is a payload of its own
	defer func() { d.anyDepth, d.depth = d.anyDepth-1, depth }()
	if m.wellKnown == "" {
		return d.message(m, parts, url)
	}
	opened := d.out.Open(document.Object)
	d.addType(url)
	d.out.AddName(`"value"`)
	e := d.message(m, parts, nil)
	d.out.Close(document.Object, opened)
	return e
}

func (d *decoder) addType(validURL []byte) {
	d.out.AddName(`"@type"`)
	_ = d.text(validURL)
}

func (d *decoder) timestamp(seconds, nanos int64) *fieldError {
	const first, last = -62135596800, 253402300799 // of the years 1 and 9999
	if seconds < first || seconds > last || nanos < 0 || nanos >= 1e9 {
		return failure("the timestamp of %d seconds and %d nanoseconds is out of range", seconds, nanos)
	}
	b := time.Unix(seconds, 0).UTC().AppendFormat(append(d.out.Text, '"'), time.RFC3339)
	d.out.Add(document.Timestamp, append(appendFraction(b[:len(b)-len("Z")], nanos), `Z"`...))
	return nil
}

func (d *decoder) duration(seconds, nanos int64) *fieldError {
	const longest = 315576000000 // 10,000 years
	mixedSigns := (seconds > 0 && nanos < 0) || (seconds < 0 && nanos > 0)
	if seconds < -longest || seconds > longest || nanos <= -1e9 || nanos >= 1e9 || mixedSigns {
		return failure("the duration of %d seconds and %d nanoseconds is out of range", seconds, nanos)
	}
	b := append(d.out.Text, '"')
	if seconds < 0 || nanos < 0 {
		b, seconds, nanos = append(b, '-'), -seconds, -nanos
	}
	d.out.Add(document.Duration, append(appendFraction(strconv.AppendInt(b, seconds, 10), nanos), `s"`...))
	return nil
}

// appendFraction writes a point and 3, 6 or 9 digits, unless the fraction is 0.
func appendFraction(b []byte, nanos int64) []byte {
	if nanos == 0 {
		return b
	}
	point, padded := len(b), 1e9+nanos
	for padded%1000 == 0 {
		padded /= 1000
	}
	b = strconv.AppendInt(b, padded, 10)
	b[point] = '.'
	return b
}

// fieldMask writes the paths in camel case, which must be reversible.
func (d *decoder) fieldMask(paths []occurrence) *fieldError {
	b := append(d.out.Text, '"')
	for i, o := range paths {
		if i > 0 {
			b = append(b, ',')
		}
		path := string(o.data)
		valid := protoreflect.FullName(path).IsValid() && !strings.ContainsFunc(path, unicode.IsUpper)
		for j := 0; j < len(path) && valid; j++ {
			c := path[j]
			if c == '_' {
				j++
				if valid = j < len(path) && unicode.IsLower(rune(path[j])); valid {
					c = path[j] - 'a' + 'A'
				}
			}
			b = append(b, c)
		}
		if !valid {
			return failure("the path %q of a google.protobuf.FieldMask has no JSON form", shorten(path))
		}
	}
	d.out.Add(document.String, append(b, '"'))
	return nil
}
