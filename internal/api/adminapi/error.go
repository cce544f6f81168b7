package adminapi

import (
	"cmp"
	"errors"
	"fmt"

	"millrace/internal/base/legacytext"
	"millrace/net/wire"
)

// Error is a Kafka error code with a message.
type Error struct {
	Code    wire.ErrorCode
	Message string
	// unknown distinguishes an unknown call from a low feature level, which has the same code.
	unknown bool
}

// Errorf returns an *Error.
func Errorf(code wire.ErrorCode, format string, args ...any) error {
	return &Error{Code: code, Message: fmt.Sprintf(format, args...)}
}

func (e *Error) Error() string { return cmp.Or(e.Message, e.Code.Error()) }
func (e *Error) Unwrap() error { return e.Code }

// Outcome is an error, or success, as part of a response.
type Outcome struct {
	// Code is a Kafka error code, or 0 for success.
	Code    int16  `json:"errorCode,omitempty"`
	Message string `json:"error,omitempty"`
}

// OutcomeOf converts an error, which may be nil.
func OutcomeOf(err error) Outcome {
	if err == nil {
		return Outcome{}
	}
	code, _ := errors.AsType[wire.ErrorCode](err)
	return Outcome{int16(cmp.Or(code, wire.ErrUnknownServerError)), err.Error()}
}

// Err is the inverse of OutcomeOf.
func (o Outcome) Err() error {
	if o.Code == 0 {
		return nil
	}
	code := wire.ErrorCode(o.Code)
	unknown := code == wire.ErrUnsupportedVersion && legacytext.IsUnknownAdminCall(o.Message)
	return &Error{Code: code, Message: o.Message, unknown: unknown}
}

func malformed(err error) error {
	return Errorf(wire.ErrInvalidRequest, "malformed admin request: %.200s", err)
}

// unknownf returns an error for which IsUnknown holds.
func unknownf(format string, args ...any) error {
	message := legacytext.UnknownAdminCall + fmt.Sprintf(format, args...)
	return &Error{Code: wire.ErrUnsupportedVersion, Message: message, unknown: true}
}

// errIgnored is the error for a broker that ignores the tagged field, as Kafka does.
var errIgnored = unknownf("this request")

// UnknownCall returns the error for a name that a broker does not serve.
func UnknownCall(name string) error {
	return unknownf("the operation %.100q", name)
}

func unknownField(name string) error {
	return unknownf("the request field %.100q", name)
}

// IsUnknown reports whether a call has not run because the broker does not know it, or one of its request fields.
func IsUnknown(err error) bool {
	e, ok := errors.AsType[*Error](err)
	return ok && e.unknown
}
