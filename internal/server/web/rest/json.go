package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"unicode/utf8"

	"millrace/internal/base/foreigntext"
	"millrace/internal/format/document"
	"millrace/internal/format/schema"
	"millrace/internal/server/web/memory"
	"millrace/internal/system/textfile"
)

// MaxBody limits a request, or one record of a stream.
const MaxBody = 10 << 20

// Write sends a JSON response.
func Write(w http.ResponseWriter, contentType string, status int, v any) {
	w.Header().Set("Content-Type", contentType)
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v) // it fails only if the client has left
}

// Read decodes a body of one JSON value, and leaves v as it is if the body is empty. Unknown fields and wrong types get the code invalid.
func Read(body io.Reader, v any, invalid int) error {
	text, err := io.ReadAll(textfile.NewReader(body))
	switch {
	case err != nil:
		return BadJSON(err, invalid)
	case !utf8.Valid(text): // the decoder would replace both by U+FFFD
		return BadJSON(schema.ErrNotUTF8, invalid)
	case schema.HasHalfSurrogate(text) && json.Valid(text):
		return BadJSON(schema.ErrHalfSurrogate, invalid)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(v); err != nil && err != io.EOF {
		return BadJSON(err, invalid)
	}
	return End(d)
}

// ParseJSON is schema.ParseJSON for a part of a body, and charges the index of a large one.
func ParseJSON(hold *memory.Hold, text []byte, use func(document.Value) error) error {
	const small = 8 << 10 // its index is reused by the next record
	if len(text) > small {
		if err := hold.Grow(document.IndexSize(text)); err != nil {
			return err
		}
	}
	return schema.ParseJSON(text, use)
}

// End checks that nothing follows the decoded value.
func End(d *json.Decoder) error {
	if _, err := d.Token(); err != io.EOF {
		return Errorf(http.StatusBadRequest, "the body has more than one JSON value")
	}
	return nil
}

// BadJSON explains a decoder's error. Well-formed JSON of the wrong shape gets the code invalid.
func BadJSON(err error, invalid int) error {
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		if e.Field == "" {
			return Errorf(invalid, "unexpected JSON %s", e.Value)
		}
		return Errorf(invalid, "the field %s cannot be a JSON %s", e.Field, e.Value)
	}
	if name, ok := foreigntext.UnknownJSONField(err); ok {
		return Errorf(invalid, "unknown field %.200s", name)
	}
	return Errorf(http.StatusBadRequest, "the body is not valid JSON: %v", err)
}

// IsNull reports whether a field is absent or null.
func IsNull(v json.RawMessage) bool { return len(v) == 0 || bytes.Equal(v, []byte("null")) }
