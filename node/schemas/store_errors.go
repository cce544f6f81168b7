package schemas

import "errors"

// The errors of the registry's store, which are wrapped with the cause.
var (
	ErrTimeout     = errors.New("the Schema Registry's topic did not respond in time")
	ErrUnavailable = errors.New("the Schema Registry's topic is unavailable")
	ErrReadOnly    = errors.New("the Schema Registry is read-only")
	// ErrNotLoaded comes with an image that is empty only because the broker has not read the topic.
	ErrNotLoaded = errors.New("this broker has not loaded the schemas")
	// ErrLoading is the cause of ErrNotLoaded while no attempt to read the topic has failed.
	ErrLoading = errors.New("it is still reading the Schema Registry's topic")
)
