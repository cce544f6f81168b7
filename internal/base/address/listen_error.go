package address

import "errors"

// ErrOverlap means that two listeners of one broker have the same address.
var ErrOverlap = errors.New("address already in use")

// ListenError is a failure to listen on a configured address.
type ListenError struct {
	Address string
	Err     error
}

func (e *ListenError) Error() string { return "listen on " + e.Address + ": " + e.Err.Error() }

func (e *ListenError) Unwrap() error { return e.Err }
