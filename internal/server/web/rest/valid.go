package rest

import (
	"unicode/utf8"

	"millrace/internal/format/document"
)

// ValidJSON reports whether data is one JSON value in UTF-8.
func ValidJSON(data []byte) bool {
	valid, _ := document.Check(data)
	return valid && utf8.Valid(data)
}
