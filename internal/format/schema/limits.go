package schema

import "errors"

// Limits for untrusted schemas.
const (
	MaxBytes          = 1 << 20 // of one schema's text
	MaxNesting        = 100
	MaxNames          = 10_000 // named types, fields or properties
	MaxNameBytes      = 1000
	MaxReferences     = 100  // direct references
	MaxImports        = 1000 // direct and indirect references
	MaxReferenceDepth = 32
)

// ParsedBytesPerByte estimates the memory of a parsed schema for each byte of its text.
const ParsedBytesPerByte = 40

// ParsedCost estimates the memory for parsing a text of any length. One above MaxBytes is refused before that.
func ParsedCost(textBytes int) int { return ParsedBytesPerByte * min(textBytes, MaxBytes) }

// ErrTooLarge is wrapped by the error for a schema above MaxBytes.
var ErrTooLarge = errors.New("schema too large")

// ErrTooCostly is wrapped by the error for a new schema that would take too long to parse.
var ErrTooCostly = errors.New("the schema is too expensive to compile for its size")

// ErrInterrupted is the error of a validation whose Spend has returned false.
var ErrInterrupted = errors.New("the validation was interrupted")
