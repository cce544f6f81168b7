// Package resolve dials host names without depending on the name server for each connection.
//
// An [Endpoint] looks its name up in the background, with a deadline of its own, and dials the addresses that it knows
// meanwhile. It keeps them when a look-up fails. It also keeps the last good address, at which the caller has verified
// the identity of the other end, in case the name resolves to a wrong one.
package resolve

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"millrace/node/host"
)

const (
	// LookupTimeout limits a look-up. It allows for an unresponsive first name server, which costs five seconds for each
	// search domain.
	LookupTimeout = 30 * time.Second
	// lookupEvery is the minimum time between two look-ups of a name.
	lookupEvery = 100 * time.Millisecond
)

// ErrUnresolved means that no address of a name is known.
var ErrUnresolved = errors.New("cannot resolve the host name")

// Endpoint is a "host:port". Any task may use it. Concurrent updates may overwrite each other, which costs at most a
// redundant look-up or dial.
type Endpoint struct {
	clock host.Clock
	// resolver is nil if addr is dialled as it is.
	resolver         host.Resolver
	addr, name, port string
	lookups          *host.Snapshot[lookups]
	good             *host.Snapshot[goodAddress]
	// failed is the address of the last attempt, if that failed.
	failed *host.Snapshot[string]
}

// lookups is the immutable state of name resolution.
type lookups struct {
	// addresses, with the port, are from the last look-up that succeeded. err is the error of the last one that ended.
	addresses []string
	err       error
	pending   *host.Future[host.Resolution]
	// notBefore is when the next one may start.
	notBefore host.Instant
}

// goodAddress is the last verified address, with what the name resolved to at that time.
type goodAddress struct {
	addr     string
	resolved []string
}

// New returns an endpoint. It resolves nothing if addr has an IP address, or the transport is no host.Resolver.
func New(h host.Host, t host.Transport, addr string) *Endpoint {
	e := &Endpoint{clock: h.Clock, addr: addr}
	colon := strings.LastIndexByte(addr, ':')
	if colon <= 0 {
		return e
	}
	if _, err := netip.ParseAddrPort(addr); err == nil {
		return e
	}
	e.resolver, _ = t.(host.Resolver)
	e.name, e.port = strings.Trim(addr[:colon], "[]"), addr[colon+1:]
	e.lookups = host.NewSnapshot(h.Tasks, &lookups{})
	e.good = host.NewSnapshot(h.Tasks, &goodAddress{})
	e.failed = host.NewSnapshot(h.Tasks, new(string))
	return e
}

// String returns the address as it was configured.
func (e *Endpoint) String() string { return e.addr }

// LastGood returns the last verified address, or the configured one if there is none.
func (e *Endpoint) LastGood() string {
	if e.resolver == nil {
		return e.addr
	}
	return cmp.Or(e.good.Peek().addr, e.addr)
}

// Refresh waits for a new look-up: for up to ifKnown if there is an earlier result to fall back on, and otherwise for up
// to ifUnknown. It is for callers that dial too seldom for the earlier result to be current.
func (e *Endpoint) Refresh(ifKnown, ifUnknown time.Duration) {
	if e.resolver == nil {
		return
	}
	state, wait := e.lookUp(), ifKnown
	if len(state.addresses) == 0 {
		wait = ifUnknown
	}
	if state.pending != nil {
		state.pending.GetUntil(e.clock.Now().Add(wait))
	}
}

// Dial calls connect for the known addresses in turn, until one succeeds or the deadline has passed. It waits for a
// look-up only if it knows no address, and that look-up continues after the deadline.
func (e *Endpoint) Dial(deadline host.Instant, connect func(string, host.Instant) (host.Conn, error)) (host.Conn, Attempt, error) {
	if e.resolver == nil {
		c, err := connect(e.addr, deadline)
		return c, Attempt{}, err
	}
	resolved, err := e.addresses(deadline)
	if err != nil {
		return nil, Attempt{}, err
	}
	var first error
	for _, addr := range inOrder(resolved, *e.good.Peek(), *e.failed.Peek()) {
		attempt := Attempt{e, addr}
		c, err := connect(addr, deadline)
		if err == nil {
			return c, attempt, nil
		}
		attempt.Failed()
		first = cmp.Or(first, err)
		if e.clock.Now() >= deadline {
			break
		}
	}
	return nil, Attempt{}, first
}

// addresses returns what the name last resolved to.
func (e *Endpoint) addresses(deadline host.Instant) ([]string, error) {
	state := e.lookUp()
	if len(state.addresses) == 0 && state.pending != nil {
		state.pending.GetUntil(deadline)
	}
	state = e.collect()
	if len(state.addresses) == 0 {
		return nil, fmt.Errorf("%w %s: %w", ErrUnresolved, e.name, cmp.Or(state.err, host.ErrTimeout))
	}
	return state.addresses, nil
}

// lookUp starts a look-up, unless one is pending or has just been started.
func (e *Endpoint) lookUp() *lookups {
	state, now := e.collect(), e.clock.Now()
	if state.pending != nil || now < state.notBefore {
		return state
	}
	next := *state
	next.pending, next.notBefore = e.resolver.Resolve(e.name, now.Add(LookupTimeout)), now.Add(lookupEvery)
	e.lookups.Store(&next)
	return &next
}

// collect takes the result of the pending look-up, if it has ended.
func (e *Endpoint) collect() *lookups {
	state := e.lookups.Peek()
	if state.pending == nil {
		return state
	}
	result, ended := state.pending.Try()
	if !ended {
		return state
	}
	next := &lookups{addresses: state.addresses, err: result.Err, notBefore: state.notBefore}
	if result.Err == nil {
		next.addresses = e.withPort(result.Addresses)
	}
	e.lookups.Store(next)
	return next
}

// withPort sorts the addresses, because name servers rotate them, and the order of attempts must visit all.
func (e *Endpoint) withPort(addresses []string) []string {
	all := make([]string, len(addresses))
	for i, a := range addresses {
		if strings.Contains(a, ":") {
			a = "[" + a + "]"
		}
		all[i] = a + ":" + e.port
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// inOrder returns the addresses to dial. After a failure the next address is first. Otherwise the good one is, unless
// the name has moved away from it since it was verified.
func inOrder(resolved []string, good goodAddress, failed string) []string {
	all := resolved
	if good.addr != "" && !slices.Contains(all, good.addr) {
		all = append(slices.Clip(all), good.addr)
	}
	first := 0
	switch {
	case failed != "":
		first = slices.Index(all, failed) + 1
	case slices.Contains(resolved, good.addr), slices.Equal(resolved, good.resolved):
		first = slices.Index(all, good.addr)
	}
	return slices.Concat(all[first:], all[:first])
}

// Attempt is a connection to one address of an endpoint. The zero value ignores its calls.
type Attempt struct {
	endpoint *Endpoint
	addr     string
}

// Verified records that the intended party answered, which makes the address the last good one.
func (a Attempt) Verified() {
	if e := a.endpoint; e != nil {
		e.good.Store(&goodAddress{a.addr, e.lookups.Peek().addresses})
		e.failed.Store(new(string))
	}
}

// Failed records that the intended party did not answer, so that the next dial starts with another address.
func (a Attempt) Failed() {
	if a.endpoint != nil {
		a.endpoint.failed.Store(&a.addr)
	}
}
