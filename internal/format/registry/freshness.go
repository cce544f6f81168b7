package registry

import (
	"context"
	"errors"

	"millrace/node/schemas"
)

// loadAttempts is how many times readTimeout a request waits for a broker that is loading the schemas. Not every client
// repeats a request that has failed.
const loadAttempts = 10

type staleKey struct{}

// OnStale returns a context whose reads call notify if their result may lack acknowledged writes.
func OnStale(ctx context.Context, notify func()) context.Context {
	return context.WithValue(ctx, staleKey{}, notify)
}

// freshness is what an image is evidence for. A stale one shows what exists, but not that something does not.
type freshness struct {
	// stale is why the image may lack acknowledged writes, or nil.
	stale error
}

// unavailable is the error for a request that this broker cannot answer now.
func (f freshness) unavailable() error {
	return refuse(codeUnavailable, "The Schema Registry cannot answer this now; try again: %v", f.stale)
}

// qualify replaces a refusal that is based on a stale image. A denial and an invalid reference count too, because
// both can result from a missing version.
func (f freshness) qualify(err *error) {
	if *err != nil && f.stale != nil {
		*err = f.unavailable()
	}
}

// unlessEmpty returns an error if a stale image has none of the items that a request asks for.
func (f freshness) unlessEmpty(items int) error {
	if items == 0 && f.stale != nil {
		return f.unavailable()
	}
	return nil
}

// latest returns the newest image that the broker can get. It fails if the broker has not loaded any, and then returns
// an empty one.
func (s *Service) latest(ctx context.Context) (*schemas.Image, freshness, error) {
	m, err := s.store().Latest(readTimeout)
	for attempt := 1; attempt < loadAttempts && errors.Is(err, schemas.ErrLoading) && ctx.Err() == nil; attempt++ {
		m, err = s.store().Latest(readTimeout)
	}
	f := freshness{err}
	if notify, ok := ctx.Value(staleKey{}).(func()); ok && err != nil {
		notify()
	}
	if errors.Is(err, schemas.ErrNotLoaded) {
		return m, f, f.unavailable()
	}
	return m, f, nil
}

// confirmed returns an image with all acknowledged writes, for a verdict on the whole registry.
func (s *Service) confirmed(ctx context.Context) (*schemas.Image, error) {
	m, f, _ := s.latest(ctx) // f has the cause of any error
	if f.stale != nil {
		return nil, f.unavailable()
	}
	return m, nil
}

// target returns the subject that a name stands for in a change, and the image that says so. That may be stale or
// empty, since a change waits longer than a read. Its decision must therefore call requireTarget.
func (s *Service) target(ctx context.Context, name string) (*schemas.Image, string) {
	m, _, _ := s.latest(ctx)
	return m, m.Target(schemas.Canonical(name))
}

// requireTarget checks that a name still stands for the subject whose permissions were checked.
func requireTarget(m *schemas.Image, name, subject string) error {
	if m.Target(schemas.Canonical(name)) != subject {
		return freshness{errors.New("this broker did not know the subject's current alias")}.unavailable()
	}
	return nil
}
