package jsonschema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"millrace/internal/format/schema"
	"millrace/internal/table/iceberg"
	"millrace/internal/table/tabledata"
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
	root.typ.Name = s.title
	return root.decoder(), nil
}

func (c *column) decoder() tabledata.Decoder {
	return tabledata.Decoder{Type: c.typ, Decode: func(data []byte, a *tabledata.Arena) (v tabledata.Value, err error) {
		if !utf8.Valid(data) {
			return v, errors.New("invalid JSON: it is not UTF-8")
		}
		if !isPlainlyValid(data) && !json.Valid(data) {
			err := checkJSON(data, maxRecordNesting)
			return v, err
		}
		r := rowReader{text: data, arena: a}
		err = r.read(c, &v)
		return v, err
	}}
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
	r.peek()
	rest := r.text[r.at+1:]
	if content := rest[:bytes.IndexByte(rest, '"')]; bytes.IndexByte(content, '\\') < 0 {
		r.at += len(content) + len(`""`)
		return content, nil
	}
	quoted := r.next()
	var s string
	if err := json.Unmarshal(quoted, &s); err != nil {
		return nil, err
	}
	// The replacement character may stand for half a surrogate pair.
	r.arena.Inexact = r.arena.Inexact || strings.ContainsRune(s, utf8.RuneError)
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
		r.next()
		r.arena.Reject(v, fmt.Errorf("got %s, want %s", got, c.accepts))
	case c.read != nil:
		return c.read(r, v)
	case c.isUnion:
		if v.Items, err = r.arena.Values(len(c.parts)); err != nil {
			return err
		}
		i := slices.IndexFunc(c.parts, func(part *column) bool { return part.accepts&got != 0 })
		err = r.read(c.parts[i], &v.Items[i])
		if !v.Items[i].Valid { // it was rejected
			*v = tabledata.Value{}
		}
		return err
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
	// An explicit null is marked in Int, which a null does not use otherwise.
	const explicitNull = 1
	for r.at++; r.more(); {
		name, err := r.nextString()
		if err != nil {
			return err
		}
		i, declared := c.properties[string(name)]
		if !declared {
			r.next()
			r.arena.Undeclared = true
			continue
		}
		item, clean := &v.Items[i], r.arena.Clean()
		repeated := item.Valid || item.Int == explicitNull
		r.arena.Inexact = r.arena.Inexact || repeated
		if err := r.read(c.parts[i], item); err != nil {
			return tabledata.InField(string(name), err)
		}
		r.arena.Locate(clean, c.typ.Fields[i].Name)
		if !item.Valid {
			item.Int = explicitNull
		}
	}
	for i := range v.Items {
		if item := &v.Items[i]; !item.Valid {
			r.arena.Inexact = r.arena.Inexact || c.parts[i].nullable != (item.Int == explicitNull)
			item.Int = 0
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
