package schemas

import "errors"

// The errors of the registry's store, which are wrapped with the cause.
var (
	ErrTimeout     = errors.New("the Schema Registry's topic did not respond in time")
	ErrUnavailable = errors.New("the Schema Registry's topic is unavailable")
	ErrReadOnly    = errors.New("the Schema Registry is read-only")
)
