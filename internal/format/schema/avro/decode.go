package avro

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	library "github.com/twmb/avro"

	"millrace/internal/format/schema"
)

func (s *parsed) Validate(payload []byte) error {
	return s.read(payload, func(any) {})
}

func (s *parsed) Decode(payload []byte, o schema.Options) (text []byte, err error) {
	err = s.read(payload, func(v any) { text = appendJSON(make([]byte, 0, 2*len(payload)+64), s.root, v, o.AvroJSON) })
	return text, err
}

// read calls use with the library's Go value, while the memory for that is reserved.
func (s *parsed) read(payload []byte, use func(v any)) error {
	cost, err := measure(s.root, payload)
	if err != nil {
		return err
	}
	codec, err := s.codec()
	if err != nil {
		return err
	}
	defer schema.Reserve(cost)()
	var v any
	if _, err := codec.Decode(payload, &v, library.TaggedUnions(), library.AliasInput()); err != nil {
		return err
	}
	use(v)
	return nil
}

// appendJSON writes the library's Go value of type n, with fields in the schema's order and map keys sorted.
func appendJSON(b []byte, n *node, v any, avroJSON bool) []byte {
	if !avroJSON {
		if text, ok := n.logical.format(v); ok {
			return append(b, text...)
		}
	}
	switch v := v.(type) {
	case bool:
		return strconv.AppendBool(b, v)
	case int32:
		return strconv.AppendInt(b, int64(v), 10)
	case int64:
		return strconv.AppendInt(b, v, 10)
	case float32:
		return appendFloat(b, float64(v), 32)
	case float64:
		return appendFloat(b, v, 64)
	case []byte:
		return appendBytes(b, v)
	case string:
		if n.kind == kindEnum {
			i, _ := strconv.Atoi(v[1:]) // the library's symbols are s0, s1, ...
			v = n.symbols[i]
		}
		return appendString(b, v)
	case []any:
		b = append(b, '[')
		for _, item := range v {
			b = appendJSON(comma(b), n.element, item, avroJSON)
		}
		return append(b, ']')
	case map[string]any:
		return appendObject(b, n, v, avroJSON)
	}
	return append(b, "null"...)
}

// appendObject writes a record, a map, or a union's tagged value.
func appendObject(b []byte, n *node, v map[string]any, avroJSON bool) []byte {
	if n.kind == kindUnion && !avroJSON {
		for tag, item := range v {
			return appendJSON(b, n.branchByKey[tag], item, false)
		}
	}
	b = append(b, '{')
	switch n.kind {
	case kindUnion:
		for tag, item := range v {
			branch := n.branchByKey[tag]
			b = appendJSON(appendKey(b, branch.label()), branch, item, avroJSON)
		}
	case kindRecord:
		for _, f := range n.fields {
			b = appendJSON(appendKey(b, f.name), f.typ, v[f.key], avroJSON)
		}
	default:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			b = appendJSON(appendKey(b, key), n.element, v[key], avroJSON)
		}
	}
	return append(b, '}')
}

func appendFloat(b []byte, f float64, bits int) []byte {
	if name := nonFinite(f); name != "" {
		return appendString(b, name)
	}
	if size := math.Abs(f); size != 0 && (size < 1e-6 || size >= 1e21) {
		return strconv.AppendFloat(b, f, 'e', -1, bits)
	}
	b = strconv.AppendFloat(b, f, 'f', -1, bits)
	if f == math.Trunc(f) {
		b = append(b, ".0"...) // so that a union of long and double reads it back as a double
	}
	return b
}

// appendBytes writes each byte as the character with its number, as the Avro specification says.
func appendBytes(b, data []byte) []byte {
	b = append(b, '"')
	for _, c := range data {
		switch {
		case c == '"' || c == '\\':
			b = append(b, '\\', c)
		case c < ' ' || c > '~':
			b = fmt.Appendf(b, `\u%04x`, c)
		default:
			b = append(b, c)
		}
	}
	return append(b, '"')
}
