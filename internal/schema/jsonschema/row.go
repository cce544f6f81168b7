package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"millrace/internal/iceberg"
	"millrace/internal/schema"
	"millrace/internal/tabledata"
)

// RowMessage implements tabledata.Source.
func (s *parsed) RowMessage(payload []byte, _ bool) (string, []byte, error) { return "", payload, nil }

// RowDecoder implements tabledata.Source. It checks only the types of values: validation has a time limit, so its result can vary.
func (s *parsed) RowDecoder(string) (tabledata.Decoder, error) {
	b := columnBuilder{enclosing: map[*node]bool{}}
	root, err := b.build([]*node{s.root}, 0)
	if err != nil {
		return tabledata.Decoder{}, err
	}
	return tabledata.Decoder{Type: root.typ, Decode: func(data []byte, a *tabledata.Arena) (v tabledata.Value, err error) {
		if !utf8.Valid(data) {
			return v, errors.New("invalid JSON: it is not UTF-8")
		}
		if !json.Valid(data) {
			_, err := checkJSON(data, maxRecordNesting)
			return v, err
		}
		r := rowReader{text: data, arena: a}
		err = r.read(root, &v)
		return v, err
	}}, nil
}

// rowReader is a position in a valid JSON text.
type rowReader struct {
	text  []byte
	at    int
	arena *tabledata.Arena
}

func isSeparator(c byte) bool { return c <= ' ' || c == ',' || c == ':' }
func isCloser(c byte) bool    { return c == '}' || c == ']' }

// peek returns the first byte of the next key, value or closing bracket.
func (r *rowReader) peek() byte {
	for isSeparator(r.text[r.at]) {
		r.at++
	}
	return r.text[r.at]
}

// more reports whether the current object or array continues, and otherwise leaves it.
func (r *rowReader) more() bool {
	if isCloser(r.peek()) {
		r.at++
		return false
	}
	return true
}

// next consumes a key or a value, and returns its text.
func (r *rowReader) next() []byte {
	r.peek()
	start := r.at
	for depth := 0; r.at < len(r.text); r.at++ {
		switch c := r.text[r.at]; {
		case depth == 0 && (isSeparator(c) || isCloser(c)):
			return r.text[start:r.at]
		case c == '"':
			r.at = schema.EndOfString(r.text, r.at)
		case c == '{' || c == '[':
			depth++
		case isCloser(c):
			depth--
		}
	}
	return r.text[start:]
}

func (r *rowReader) nextString() ([]byte, error) {
	quoted := r.next()
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1], nil
	}
	var s string
	if err := json.Unmarshal(quoted, &s); err != nil {
		return nil, err
	}
	return []byte(s), r.arena.Charge(len(s))
}

func typeStartingWith(c byte) typeSet {
	switch c {
	case 'n':
		return nullType
	case 't', 'f':
		return booleanType
	case '"':
		return stringType
	case '[':
		return arrayType
	case '{':
		return objectType
	}
	return numberType
}

func (r *rowReader) read(c *column, v *tabledata.Value) (err error) {
	got := typeStartingWith(r.peek())
	*v = tabledata.Value{Valid: got != nullType}
	switch {
	case got == nullType:
		r.next()
	case c.accepts&got == 0:
		return fmt.Errorf("got %s, want %s", got, c.accepts)
	case c.isUnion:
		if v.Items, err = r.arena.Values(len(c.parts)); err != nil {
			return err
		}
		i := slices.IndexFunc(c.parts, func(part *column) bool { return part.accepts&got != 0 })
		return r.read(c.parts[i], &v.Items[i])
	case c.accepts == anyType:
		v.Bytes = r.next()
	case c.typ.Kind == iceberg.Struct:
		return r.readStruct(c, v)
	case len(c.parts) > 0:
		return r.readItems(c, v)
	default:
		return r.readPrimitive(c.typ.Kind, v)
	}
	return nil
}

func (r *rowReader) readStruct(c *column, v *tabledata.Value) (err error) {
	if v.Items, err = r.arena.Values(len(c.parts)); err != nil {
		return err
	}
	for r.at++; r.more(); {
		name, err := r.nextString()
		if err != nil {
			return err
		}
		if i, declared := c.properties[string(name)]; !declared {
			r.next()
			r.arena.Undeclared = true
		} else if err := r.read(c.parts[i], &v.Items[i]); err != nil {
			return tabledata.InField(string(name), err)
		}
	}
	return nil
}

func (r *rowReader) readItems(c *column, v *tabledata.Value) error {
	for r.at++; r.more(); {
		for _, part := range c.parts {
			item, err := r.arena.Append(v)
			if err != nil {
				return err
			}
			if err := r.read(part, item); err != nil {
				return err
			}
		}
	}
	return nil
}

func (r *rowReader) readPrimitive(kind iceberg.Kind, v *tabledata.Value) (err error) {
	switch kind {
	case iceberg.Boolean:
		if r.next()[0] == 't' {
			v.Int = 1
		}
	case iceberg.Long:
		v.Int, err = parseInteger(r.next())
	case iceberg.Double:
		text := r.next()
		f, err := strconv.ParseFloat(string(text), 64)
		if err != nil {
			return fmt.Errorf("%.40s is out of range for a double", text)
		}
		*v = tabledata.FloatValue(f)
	case iceberg.String:
		v.Bytes, err = r.nextString()
	default:
		var text []byte
		if text, err = r.nextString(); err == nil {
			v.Int, err = parseTime(kind, text)
		}
	}
	return err
}

// parseInteger also accepts 1.0 and 1e3, as JSON Schema does.
func parseInteger(text []byte) (int64, error) {
	if i, err := strconv.ParseInt(string(text), 10, 64); err == nil {
		return i, nil
	}
	if !numberTooLarge(text) {
		if r, ok := new(big.Rat).SetString(string(text)); ok && r.IsInt() && r.Num().IsInt64() {
			return r.Num().Int64(), nil
		}
	}
	return 0, fmt.Errorf("%.40s is not an integer of 64 bits", text)
}

// parseTime reads a date-time without an offset as UTC. Serializers write such values, since they do not check formats.
func parseTime(kind iceberg.Kind, text []byte) (int64, error) {
	if kind == iceberg.Date {
		t, err := time.Parse(time.DateOnly, string(text))
		if err != nil {
			return 0, fmt.Errorf("%.40q is not a date", text)
		}
		return t.Unix() / 86400, nil
	}
	normal := strings.Replace(strings.ToUpper(string(text)), " ", "T", 1)
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05", "2006-01-02T15:04:05Z0700"} {
		if t, err := time.ParseInLocation(layout, normal, time.UTC); err == nil {
			return t.UnixMicro(), nil
		}
	}
	return 0, fmt.Errorf("%.40q is not a date-time", text)
}
