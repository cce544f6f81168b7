package peer

import (
	"errors"

	"millrace/node/legacytext"
)

// Errors of Handler.Serve that the caller can detect with errors.Is. Of all others only the text arrives.
var (
	// ErrUnknownCall means that a release does not support a kind of call.
	ErrUnknownCall = errors.New(legacytext.UnknownCall + " this kind")
	// ErrGuestCall means that only members of the cluster may make a kind of call.
	ErrGuestCall = errors.New(legacytext.GuestCall)
)

// The codes of a failed response. Releases up to 0.4.0 send failureUncoded, and ignore the field.
const (
	failureUncoded     = 0
	failureOther       = 1
	failureUnknownCall = 2
	failureGuestCall   = 3
)

// failureCode returns the code that is sent with an error of Handler.Serve.
func (o *Options) failureCode(err error) uint8 {
	switch {
	case o.Legacy:
		return failureUncoded
	case errors.Is(err, ErrUnknownCall):
		return failureUnknownCall
	case errors.Is(err, ErrGuestCall):
		return failureGuestCall
	}
	return failureOther
}

// servedError is an error of a peer's Handler.Serve.
type servedError struct {
	code uint8
	text string
}

func (e servedError) Error() string { return ErrServed.Error() + ": " + e.text }

func (e servedError) Is(target error) bool {
	uncoded := e.code == failureUncoded
	switch target {
	case ErrUnknownCall:
		return e.code == failureUnknownCall || (uncoded && legacytext.IsUnknownCall(e.text))
	case ErrGuestCall:
		return e.code == failureGuestCall || (uncoded && legacytext.IsGuestCall(e.text))
	}
	return target == ErrServed
}
