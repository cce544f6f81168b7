package memory

import (
	"context"
	"errors"
	"maps"
	"sync/atomic"
)

// ErrSlowClient is why the body of an interrupted request ends.
var ErrSlowClient = errors.New("the body arrived too slowly while other requests were waiting for the broker's memory")

// Direction is what a request waits for its client to do.
type Direction bool

// A request either receives its body, or sends its response.
const (
	Receiving Direction = false
	Sending   Direction = true
)

// Account is the memory of one request. Its own Hold lasts until the request ends.
type Account struct {
	Hold
	budget      *Budget
	ctx         context.Context
	interrupt   func(Direction)
	interrupted atomic.Bool
	// response stands for the account in Budget.atClient during a write.
	response Hold

	// freeUsed and chargedTotal are the sums over the holds. waiting counts those in the queue.
	freeUsed, chargedTotal, waiting int
	closed                          bool
}

// Open returns the account of a request, whose holds wait no longer than ctx lasts. The function interrupt must make
// the request's pending read or write fail, without blocking. It is not called after Close.
func (b *Budget) Open(ctx context.Context, interrupt func(Direction)) *Account {
	a := &Account{budget: b, ctx: ctx, interrupt: interrupt}
	a.account, a.response.account = a, a
	return a
}

// NewHold returns an empty hold that can be released before the request ends. It must not be copied after its first
// use.
func (a *Account) NewHold() Hold { return Hold{account: a} }

// Interrupted reports whether the client has kept others waiting for too long.
func (a *Account) Interrupted() bool { return a.interrupted.Load() }

// Send runs a write to the client, which may be interrupted.
func (a *Account) Send(write func()) {
	b := a.budget
	b.mu.Lock()
	a.response.slow = 0
	b.atClient[&a.response] = Sending
	b.mu.Unlock()
	defer func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		delete(b.atClient, &a.response)
	}()
	write()
}

// Close releases all holds of the account.
func (a *Account) Close() {
	b := a.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	b.used -= a.chargedTotal
	a.chargedTotal, a.closed = 0, true
	if b.exempt != nil && b.exempt.account == a {
		b.exempt = nil
	}
	maps.DeleteFunc(b.atClient, func(h *Hold, _ Direction) bool { return h.account == a })
	b.serve()
}
