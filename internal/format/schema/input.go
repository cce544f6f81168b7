package schema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"millrace/internal/base/foreigntext"
	"millrace/internal/format/document"
	"millrace/internal/system/textfile"
)

// The errors for text that is not Unicode. Replacing it by U+FFFD would make different keys equal.
var (
	ErrNotUTF8       = errors.New("invalid JSON: it is not UTF-8; UTF-16 needs a byte-order mark")
	ErrHalfSurrogate = errors.New("a string has half a surrogate pair, which is no character")
)

// The index of one JSON text takes at most the memory limit divided by indexDivisor. A member has two entries in it.
const (
	indexDivisor       = 8
	indexBytesPerValue = 32
)

var documents = sync.Pool{New: func() any { return &document.Document{Indexed: true} }}

// ParseJSON parses one JSON value in UTF-8, and passes it to a function, which must not keep it. Its index takes up to
// document.IndexSize bytes, for which the caller accounts.
func ParseJSON(text []byte, use func(document.Value) error) error {
	if !utf8.Valid(text) {
		return ErrNotUTF8
	}
	d := documents.Get().(*document.Document)
	defer documents.Put(d)
	defer d.Reset()
	if err := d.Parse(text); err != nil {
		return explainSyntax(text, err)
	}
	return use(d.Root())
}

// ReadJSON is ParseJSON with the memory reserved, so the function must not call Reserve.
func ReadJSON(text []byte, use func(document.Value) error) error {
	size := document.IndexSize(text)
	if size > MemoryShare(indexDivisor) && ExceedsValues(text, MemoryShare(indexDivisor)/indexBytesPerValue) {
		return ConversionTooLarge()
	}
	defer Reserve(size)()
	return ParseJSON(text, use)
}

func explainSyntax(text []byte, cause error) error {
	if errors.Is(cause, document.ErrTooLarge) {
		return fmt.Errorf("the JSON has too many values: %w", cause)
	}
	if bytes.IndexByte(text, 0) >= 0 {
		return fmt.Errorf("invalid JSON: it %w", textfile.ErrNUL)
	}
	return cmp.Or(SyntaxError(text), cause)
}

// SyntaxError says why and where a text is not JSON. It is nil for valid JSON.
func SyntaxError(text []byte) error {
	err := json.Unmarshal(text, new(json.RawMessage))
	syntax, ok := errors.AsType[*json.SyntaxError](err)
	switch {
	case !ok:
		return err
	case foreigntext.IsJSONTooDeep(err):
		return errors.New("the JSON is nested too deeply")
	}
	return InvalidJSON(text, syntax)
}

// EncodeText implements Schema.Encode.
func EncodeText(s Schema, text []byte, o Options) ([]byte, error) {
	return AppendText(make([]byte, 0, len(text)/2), s, text, o)
}

// AppendText appends the payload for a JSON text, which may begin with a byte-order mark.
func AppendText(b []byte, s Schema, text []byte, o Options) ([]byte, error) {
	err := ReadJSON(bytes.TrimPrefix(text, []byte("\uFEFF")), func(v document.Value) (err error) {
		b, err = s.AppendValue(b, v, o)
		return err
	})
	if err != nil {
		return nil, err
	}
	return b, nil
}

// Unquote returns the text of a JSON string. That is a part of quoted, unless it has escapes. Then it is in the buffer,
// which may be nil, until the buffer's next use.
func Unquote(quoted []byte, buffer *[]byte) ([]byte, error) {
	if bytes.IndexByte(quoted, '\\') < 0 {
		return quoted[1 : len(quoted)-1], nil
	}
	if buffer == nil {
		buffer = new([]byte)
	}
	var err error
	if *buffer, err = jsontext.AppendUnquote(slices.Grow((*buffer)[:0], len(quoted)), quoted); err != nil {
		return nil, ErrHalfSurrogate
	}
	return *buffer, nil
}

// HasHalfSurrogate reports whether a string of a valid JSON text has an escape that is no character.
func HasHalfSurrogate(text []byte) bool {
	mayHave := bytes.Contains(text, []byte(`\u`)) && // one search suffices for most texts
		(bytes.Contains(text, []byte(`\ud`)) || bytes.Contains(text, []byte(`\uD`)))
	return mayHave && !jsontext.Value(text).IsValid(jsontext.AllowDuplicateNames(true))
}

// ExceedsValues reports whether the objects and arrays of a JSON text have more values than a limit.
func ExceedsValues(text []byte, limit int) bool {
	return len(text) > limit && CountValues(text) > limit
}

// Excerpt shows a value in an error.
func Excerpt(v document.Value) string {
	const most = 120
	switch raw := v.Raw(); {
	case v.Kind() == document.Array:
		return "an array"
	case v.Kind() == document.Object:
		return "an object"
	case len(raw) > most:
		return strings.ToValidUTF8(string(raw[:most]), "") + "..."
	default:
		return string(raw)
	}
}
