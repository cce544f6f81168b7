package schema

import (
	"context"
	"errors"
	"math"
	"time"

	"golang.org/x/sync/semaphore"
)

// A record takes up to a thousand times its size while it is converted, and its result can be as large. Budgets of the
// process bound that. They are separate because a conversion only computes, so waiting for one always ends, while a
// batch or a result is kept until a client has read it. Whatever needs more than a budget takes all of it, and so runs
// alone.
const (
	budgetBytes = 64 << 20
	// freeBytes are not charged, so that large records do not delay ordinary ones.
	freeBytes    = 256 << 10
	leaseTimeout = 10 * time.Second
	// budgetUnits divide each budget, whose size in bytes changes as brokers start and stop.
	budgetUnits = 1 << 24
)

// budget is a share of the memory limit.
type budget struct {
	*semaphore.Weighted
	divisor, maxBytes int64
}

var (
	conversions = budget{semaphore.NewWeighted(budgetUnits), 16, budgetBytes}
	results     = budget{semaphore.NewWeighted(budgetUnits), 8, budgetBytes}
	batches     = budget{semaphore.NewWeighted(budgetUnits), 8, math.MaxInt32}
)

// charge returns the units for some bytes.
func (b *budget) charge(bytes int) int64 {
	if bytes <= freeBytes {
		return 0
	}
	size := min(int64(MemoryShare(b.divisor)), b.maxBytes)
	return min(int64(bytes), size) * budgetUnits / size
}

// ErrBusy means that a request should be repeated later.
var ErrBusy = errors.New("other requests are using the broker's memory for schemas and decoded records")

// Reserve waits until a conversion may use the memory. The caller must not reserve again before it has called release.
func Reserve(bytes int) (release func()) {
	n := conversions.charge(bytes)
	if n == 0 {
		return func() {}
	}
	_ = conversions.Acquire(context.Background(), n) // it fails only if the context ends
	return func() { conversions.Release(n) }
}

// CountValues returns an upper limit for the values inside the objects and arrays of a JSON text.
func CountValues(text []byte) (n int) {
	for i := 0; i < len(text); i++ {
		switch text[i] {
		case '"':
			i = EndOfString(text, i)
		case ',', '{', '[':
			n++
		}
	}
	return n
}

// Lease is the memory that one request keeps. The zero value has none. It is not safe for concurrent use.
type Lease struct {
	// OfBatches selects the budget for decompressed batches. A request that has those still needs to lease its
	// l.budget().
	OfBatches bool

	held int64
}

func (l *Lease) budget() *budget {
	if l.OfBatches {
		return &batches
	}
	return &results
}

// Grow raises the lease to a total without waiting, or returns ErrBusy.
func (l *Lease) Grow(total int) error {
	if more := l.budget().charge(total) - l.held; more > 0 {
		if !l.budget().TryAcquire(more) {
			return ErrBusy
		}
		l.held += more
	}
	return nil
}

// Await sets the lease to a total, or returns ErrBusy after ten seconds. It releases first, so that two requests cannot deadlock.
func (l *Lease) Await(ctx context.Context, total int) error {
	l.Release()
	if l.Grow(total) == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, leaseTimeout)
	defer cancel()
	units := l.budget().charge(total)
	if l.budget().Acquire(ctx, units) != nil {
		return ErrBusy
	}
	l.held = units
	return nil
}

// Release returns the memory. The lease can be used again.
func (l *Lease) Release() {
	if l.held > 0 {
		l.budget().Release(l.held)
		l.held = 0
	}
}
