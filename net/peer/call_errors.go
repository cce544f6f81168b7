package peer

import "errors"

// Errors of Handler.Serve that the caller can detect with errors.Is. Of all others only the text arrives.
var (
	// ErrUnknownCall means that a release does not support a kind of call.
	ErrUnknownCall = errors.New("this release does not know calls of this kind")
	// ErrGuestCall means that only members of the cluster may make a kind of call.
	ErrGuestCall = errors.New("a node outside the cluster may send only join requests")
)

// The codes of a failed response.
const (
	failureOther       = 1
	failureUnknownCall = 2
	failureGuestCall   = 3
)

// failureCode returns the code that is sent with an error of Handler.Serve.
func failureCode(err error) uint8 {
	switch {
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
	switch target {
	case ErrUnknownCall:
		return e.code == failureUnknownCall
	case ErrGuestCall:
		return e.code == failureGuestCall
	}
	return target == ErrServed
}
