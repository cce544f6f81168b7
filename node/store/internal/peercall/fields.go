package peercall

import (
	"errors"

	"millrace/internal/base/sections"
)

// Version is the first byte of every peer message, and of most requests and responses.
const Version = 0

// ErrMalformed means that a message, request or response cannot be decoded.
var ErrMalformed = errors.New("malformed message, or one from a newer release")

// Fields decodes the fields of a peer message, request or response.
type Fields struct{ sections.Fields }

// FieldsOf begins to decode b.
func FieldsOf(b []byte) Fields { return Fields{sections.Fields{Left: b}} }

// Done returns ErrMalformed unless all fields were valid, and no byte is left.
func (f *Fields) Done() error {
	if !f.Whole() {
		return ErrMalformed
	}
	return nil
}
