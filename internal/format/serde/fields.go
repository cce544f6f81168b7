package serde

import (
	"encoding/base64"
	"encoding/json/jsontext"
	"fmt"
	"iter"
	"slices"
	"strings"

	"millrace/internal/format/decimal"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
)

// Fields reads the object around a key and a value, such as a line of an upload. The key and the value stay parts of
// the parsed document, so their encoders do not parse them again.
type Fields struct {
	// Err is the first error. It ends Each.
	Err error
	// Value is that of the current field.
	Value document.Value
	name  string
}

// IsNull reports whether a field is absent or null.
func IsNull(v document.Value) bool { return v == document.Value{} || v.Kind() == document.Null }

// Each yields the name of each member, as the list spells it. As in encoding/json, case does not matter. A name that is
// not in the list is an error.
func (f *Fields) Each(object document.Value, names []string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if object.Kind() != document.Object {
			f.Err = fmt.Errorf("unexpected JSON %s", kindName(object))
			return
		}
		for name, end := object.First(), object.Next(); name != end && f.Err == nil; name = name.Next().Next() {
			if !f.find(name, names) || !yield(f.name) {
				return
			}
		}
	}
}

func (f *Fields) find(name document.Value, names []string) bool {
	raw := name.Raw()
	at := slices.IndexFunc(names, func(known string) bool { return known == string(raw[1:len(raw)-1]) })
	if at < 0 {
		text := string(name.Unquoted())
		at = slices.IndexFunc(names, func(known string) bool { return strings.EqualFold(known, text) })
	}
	if at < 0 {
		f.Err = fmt.Errorf("unknown field %s", schema.Excerpt(name))
		return false
	}
	f.name, f.Value = names[at], name.Next()
	return true
}

func kindName(v document.Value) string {
	switch v.Kind() {
	case document.Null:
		return "null"
	case document.False, document.True:
		return "bool"
	case document.Number:
		return "number " + schema.Excerpt(v)
	case document.Array:
		return "array"
	case document.Object:
		return "object"
	}
	return "string"
}

// Is reports whether the field has a kind. Any other but null is an error.
func (f *Fields) Is(want document.Kind) bool {
	got := f.Value.Kind()
	if got != want && got != document.Null {
		f.wrongType()
	}
	return got == want
}

func (f *Fields) wrongType() {
	f.Err = fmt.Errorf("the field %s cannot be a JSON %s", f.name, kindName(f.Value))
}

// AppendText appends the text of a string. It returns nil for null.
func (f *Fields) AppendText(b []byte) []byte {
	if !f.Is(document.String) {
		return nil
	}
	b, err := jsontext.AppendUnquote(b, f.Value.Raw())
	if err != nil {
		f.Err = fmt.Errorf("in the field %s, %w", f.name, schema.ErrHalfSurrogate)
	}
	if b == nil {
		return []byte{}
	}
	return b
}

// String returns the text of a string, or "" for null.
func (f *Fields) String() string {
	var buffer [64]byte
	return string(f.AppendText(buffer[:0]))
}

// Base64 returns the bytes that a string encodes, or nil for null.
func (f *Fields) Base64() []byte {
	if !f.Is(document.String) {
		return nil
	}
	data, err := base64.StdEncoding.AppendDecode([]byte{}, f.Value.Unquoted())
	if err != nil {
		f.Err = fmt.Errorf("the field %s: %w", f.name, err)
	}
	return data
}

// Int returns an integer of so many bits. For null, ok is false.
func (f *Fields) Int(bits int) (_ int64, ok bool) {
	if !f.Is(document.Number) {
		return 0, false
	}
	i, ok := decimal.ParseInt(f.Value.Raw(), bits)
	if !ok {
		f.wrongType()
	}
	return i, ok
}

// Bool returns false for null.
func (f *Fields) Bool() bool { return f.Value.Kind() != document.False && f.Is(document.True) }
