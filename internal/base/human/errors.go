package human

import "errors"

// RootCause returns the innermost wrapped error, such as "connection refused".
func RootCause(err error) error {
	for {
		next := errors.Unwrap(err)
		if next == nil {
			return err
		}
		err = next
	}
}
