package memory

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"
)

const (
	// FreeBytes of each account are not charged to the budget.
	FreeBytes = 128 << 10
	// waitTimeout is how long a hold waits for memory.
	waitTimeout = 10 * time.Second
	// A client is interrupted once slowChecks checks have found that it keeps others waiting.
	checkInterval = 250 * time.Millisecond
	slowChecks    = 8
)

// ErrBusy means that a request should be repeated later.
var ErrBusy = errors.New("other requests are using the broker's memory for HTTP bodies")

// Budget is the memory for the requests of a server.
type Budget struct {
	limit int

	// mu also guards the accounts and their holds.
	mu   sync.Mutex
	used int
	// exempt is the hold that has left the budget, or nil.
	exempt *Hold
	// queue has the oldest hold first.
	queue []*waiter
	// holds counts the holds that have begun, which gives them their order.
	holds uint64
	// atClient has the holds that wait for their clients.
	atClient map[*Hold]Direction
	checking bool
}

type waiter struct {
	hold    *Hold
	bytes   int
	granted chan struct{}
}

// NewBudget returns a budget of so many bytes.
func NewBudget(limit int) *Budget { return &Budget{limit: limit, atClient: map[*Hold]Direction{}} }

// Usage returns the bytes that are held beyond the free ones, and the number of holds that wait for more.
func (b *Budget) Usage() (used, waiting int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	used = b.used
	if b.exempt != nil {
		used += b.exempt.size - b.exempt.free
	}
	return used, len(b.queue)
}

// take adds bytes to a hold if it need not wait for them. Only a hold that is next in order may take them from the
// budget.
func (b *Budget) take(h *Hold, bytes int, next bool) bool {
	a := h.account
	switch {
	case a.closed:
		return true
	case b.exempt == h:
	case a.freeUsed+bytes <= FreeBytes:
		a.freeUsed += bytes
		h.free += bytes
	case !next:
		return false
	case b.used+bytes <= b.limit:
		b.charge(h, bytes)
	case b.exempt == nil:
		b.charge(h, -h.charged)
		b.exempt = h
	default:
		return false
	}
	h.size += bytes
	return true
}

func (b *Budget) charge(h *Hold, bytes int) {
	b.used += bytes
	h.account.chargedTotal += bytes
	h.charged += bytes
}

// request takes bytes for a hold, or queues it and returns the waiter.
func (b *Budget) request(h *Hold, bytes int) *waiter {
	if h.order == 0 {
		b.holds++
		h.order = b.holds
	}
	if b.take(h, bytes, len(b.queue) == 0 || h.order < b.queue[0].hold.order) {
		b.serve() // a hold that has left the budget has made room
		return nil
	}
	w := &waiter{hold: h, bytes: bytes, granted: make(chan struct{})}
	at, _ := slices.BinarySearchFunc(b.queue, h.order, func(w *waiter, order uint64) int {
		return cmp.Compare(w.hold.order, order)
	})
	b.queue = slices.Insert(b.queue, at, w)
	h.account.waiting++
	h.queued = true
	if !b.checking {
		b.checking = true
		time.AfterFunc(checkInterval, b.check)
	}
	return w
}

// await returns once the waiter has its memory, or ErrBusy.
func (b *Budget) await(ctx context.Context, w *waiter) error {
	ctx, cancel := context.WithTimeout(ctx, waitTimeout)
	defer cancel()
	select {
	case <-w.granted:
		return nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	at := slices.Index(b.queue, w)
	if at < 0 {
		return nil
	}
	b.dequeue(at)
	b.serve()
	return ErrBusy
}

func (b *Budget) dequeue(at int) {
	w := b.queue[at]
	b.queue = slices.Delete(b.queue, at, at+1)
	w.hold.account.waiting--
	w.hold.queued = false
	close(w.granted)
}

// serve grants memory in order. Were newer holds to pass, they would fill the budget with bodies that are all
// incomplete.
func (b *Budget) serve() {
	for len(b.queue) > 0 && b.take(b.queue[0].hold, b.queue[0].bytes, true) {
		b.dequeue(0)
	}
}

// serveFree grants the waiters of an account what fits its free bytes.
func (b *Budget) serveFree(a *Account) {
	for at := 0; a.waiting > 0 && at < len(b.queue); at++ {
		if w := b.queue[at]; w.hold.account == a && b.take(w.hold, w.bytes, false) {
			b.dequeue(at)
			at--
		}
	}
}

// check interrupts the clients that keep others waiting. It repeats while any hold waits.
func (b *Budget) check() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.checking = len(b.queue) > 0; !b.checking {
		return
	}
	time.AfterFunc(checkInterval, b.check)
	for h, direction := range b.atClient {
		a := h.account
		exempt := b.exempt != nil && b.exempt.account == a
		if h.queued || (a.chargedTotal == 0 && !exempt) {
			continue
		}
		if h.slow++; h.slow >= slowChecks {
			a.interrupted.Store(true)
			a.interrupt(direction)
		}
	}
}
