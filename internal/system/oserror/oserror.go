package oserror

import (
	"errors"
	"slices"
	"syscall"
)

// Is reports whether err is the POSIX error want, or its equivalent on this system.
func Is(err error, want syscall.Errno) bool {
	var got syscall.Errno
	if !errors.As(err, &got) {
		return false
	}
	return errors.Is(err, want) || slices.Contains(equivalents[want], got)
}
