package registry

import (
	"context"
	"errors"
	"fmt"
	"time"

	"millrace/internal/format/serde"
	"millrace/node/schemas"
)

const (
	readTimeout  = time.Second
	writeTimeout = 10 * time.Second
)

// Store is the log of the registry, as node.SchemaStore describes it.
type Store interface {
	Local() *schemas.Image
	Latest(timeout time.Duration) (*schemas.Image, error)
	Change(timeout time.Duration, decide func(*schemas.Image) ([]schemas.Record, error)) (*schemas.Image, error)
	Writable(timeout time.Duration) error
	NeedsRepair() bool
	Repair(timeout time.Duration, atLeast int32) (highest int32, err error)
}

// Service is safe for concurrent use.
type Service struct {
	store   func() Store
	options Options
	cache   cache
}

// Options configure a Service.
type Options struct {
	// OpenIDs serves a schema by its id or GUID to every user, not only to those who may read one of its versions.
	OpenIDs bool
	// Memory, if not nil, returns the broker's memory limit, which is not positive if there is none.
	Memory func() int64
}

// OnStore returns a service that calls store at each use.
func OnStore(store func() Store, o Options) *Service {
	return &Service{store: store, options: o, cache: cache{memory: o.Memory}}
}

// Error is a refusal, with Confluent's HTTP status and error_code.
type Error struct {
	Status, Code int
	Message      string
	// Referrers lists in words the versions that prevent a deletion. Message ends with it.
	Referrers string
}

func (e *Error) Error() string { return e.Message }

// Is reports whether the target is serde.ErrUnknownSchema or serde.ErrUnconfirmed, and the error means that.
func (e *Error) Is(target error) bool {
	switch target {
	case serde.ErrUnknownSchema:
		return e.Code == int(schemas.SchemaNotFound)
	case serde.ErrUnconfirmed:
		return e.Code == codeUnavailable
	}
	return false
}

// The error codes that are not decisions of node/schemas.
const (
	codeForbidden    = 40301
	codeIncompatible = 40901
	codeStore        = 50001
	codeTimeout      = 50002
	codeUnavailable  = 503
)

func refuse(code schemas.Code, format string, args ...any) *Error {
	status := int(code)
	if status >= 1000 {
		status /= 100
	}
	return &Error{Status: status, Code: int(code), Message: fmt.Sprintf(format, args...)}
}

// public converts any error to an *Error.
func public(err error) error {
	if err == nil {
		return nil
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*schemas.Error](err); ok {
		if e.Code == schemas.Incompatible {
			return refuse(codeIncompatible, "%s", e.Message)
		}
		return refuse(e.Code, "%s", e.Message)
	}
	switch {
	case errors.Is(err, schemas.ErrReadOnly):
		return refuse(schemas.NotPermitted, "%v", err)
	case errors.Is(err, schemas.ErrTimeout):
		return refuse(codeTimeout, "Operation timed out: %v", err)
	}
	return refuse(codeStore, "Error in the backend data store: %v", err)
}

// change writes the records of a decision, and reports whether there were any.
func (s *Service) change(ctx context.Context, decide func(*schemas.Image) ([]schemas.Record, error)) (wrote bool, err error) {
	_, err = s.store().Change(writeTimeout, func(m *schemas.Image) ([]schemas.Record, error) {
		records, err := decide(m)
		if err == nil {
			err = ctx.Err()
		}
		wrote = len(records) > 0
		return records, err
	})
	return wrote && err == nil, public(err)
}
