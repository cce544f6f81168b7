package transfer

import (
	"context"
	"sync"
	"time"
)

const (
	// renewalLead is how long before its expiry a secret is renewed. Google's metadata server returns the old token
	// until about four minutes are left.
	renewalLead = 3 * time.Minute
	// renewalPause follows a failure, so that a busy broker does not overload the issuer.
	renewalPause   = time.Second
	renewalTimeout = 30 * time.Second
	// expiryMargin is the time that a request has to reach the store.
	expiryMargin = 10 * time.Second
)

// Renewed is a secret that expires, such as an access token. It is renewed in the background while it is still valid,
// so that neither the issuer's latency nor a short outage delays a request.
type Renewed[T comparable] struct {
	// Lifetime ends when the bucket is closed.
	Lifetime context.Context
	Fetch    func(context.Context) (secret T, expires time.Time, err error)

	mu               sync.Mutex
	secret           T
	expires, renewAt time.Time
	// latest is the last renewal. It is in flight while running is set.
	latest  *renewal[T]
	running bool
}

// renewal is one call of Fetch. Its results are set when done is closed.
type renewal[T any] struct {
	done   chan struct{}
	secret T
	err    error
}

// Get returns a valid secret. It waits only if there is none.
func (r *Renewed[T]) Get(ctx context.Context) (none T, _ error) {
	r.mu.Lock()
	now := time.Now()
	if !r.running && !now.Before(r.renewAt) {
		r.running = true
		r.latest = &renewal[T]{done: make(chan struct{})}
		go r.renew(r.latest)
	}
	secret, valid, latest := r.secret, now.Before(r.expires), r.latest
	r.mu.Unlock()
	if valid {
		return secret, nil
	}
	select {
	case <-latest.done:
		return latest.secret, latest.err
	case <-ctx.Done():
		return none, context.Cause(ctx)
	}
}

func (r *Renewed[T]) renew(result *renewal[T]) {
	defer close(result.done)
	ctx, cancel := context.WithTimeout(r.Lifetime, renewalTimeout)
	defer cancel()
	var expires time.Time
	result.secret, expires, result.err = r.Fetch(ctx)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.running = false
	if result.err != nil {
		r.renewAt = time.Now().Add(renewalPause)
		return
	}
	lifetime := max(time.Until(expires), 0)
	r.secret = result.secret
	r.expires = expires.Add(-min(expiryMargin, lifetime/8))
	r.renewAt = expires.Add(-min(renewalLead, lifetime/4))
}

// Discard drops a secret that the store has rejected, unless it was replaced already.
func (r *Renewed[T]) Discard(secret T) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.secret == secret {
		r.expires, r.renewAt = time.Time{}, time.Time{}
	}
}

// MakeDue lets the next Get begin a renewal, and with expired also wait for it. It is for the tests of drivers.
func (r *Renewed[T]) MakeDue(expired bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.renewAt = time.Time{}
	if expired {
		r.expires = time.Time{}
	}
}

// AwaitRenewal returns once the last renewal has ended. It is for the tests of drivers.
func (r *Renewed[T]) AwaitRenewal() {
	r.mu.Lock()
	latest := r.latest
	r.mu.Unlock()
	<-latest.done
}
