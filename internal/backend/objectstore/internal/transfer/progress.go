package transfer

import (
	"context"
	"fmt"
	"io"
	"sync"
	"time"

	"millrace/node/host"
)

// These are multiples of a request's timeout.
const (
	// congestedTimeouts limits how long a request waits without progress of its own while slow transfers use the link.
	congestedTimeouts = 6
	// totalTimeouts ends a request whatever its progress, such as an endless response.
	totalTimeouts = 1000
)

// Link is a path to stores whose requests compete for bandwidth.
type Link struct {
	mu sync.Mutex
	// congested is when a slow transfer last made progress.
	congested time.Time
}

// Network is shared by all buckets but directories, because the uploads to one delay the requests to another.
var Network Link

// Requests gives each request a context that ends when it stalls, or when the bucket is closed.
type Requests struct {
	Clock host.Clock
	link  *Link
	// Lifetime ends with Cancel, which closes the bucket.
	Lifetime context.Context
	Cancel   context.CancelFunc
}

// NewRequests returns those of a bucket that is reached over a link.
func NewRequests(clock host.Clock, l *Link) Requests {
	ctx, cancel := context.WithCancel(context.Background())
	return Requests{clock, l, ctx, cancel}
}

// watchdog tracks the progress of one request.
type watchdog struct {
	link     *Link
	timeout  time.Duration
	began    time.Time
	progress time.Time // guarded by link.mu
}

type watchdogKey struct{}

// Begin takes the time until the deadline as the request's timeout. Reads through WithProgress restart it.
func (r Requests) Begin(deadline host.Instant) (context.Context, context.CancelFunc) {
	now := time.Now()
	timeout := min(deadline.Sub(r.Clock.Now()), 24*time.Hour) // so that its multiples cannot overflow
	w := &watchdog{link: r.link, timeout: timeout, began: now, progress: now}
	ctx, cancel := context.WithCancelCause(context.WithValue(r.Lifetime, watchdogKey{}, w))
	go func() {
		for left := timeout; left > 0; left = w.remaining() {
			select {
			case <-ctx.Done():
				return
			case <-time.After(left):
			}
		}
		cancel(fmt.Errorf("no progress for %v: %w", timeout.Round(time.Second), context.DeadlineExceeded))
	}()
	return ctx, func() { cancel(nil) }
}

func (w *watchdog) remaining() time.Duration {
	w.link.mu.Lock()
	defer w.link.mu.Unlock()
	stalled := time.Since(w.progress)
	// The slower a transfer has been, the longer its bytes stay in socket buffers, where no progress is visible.
	own := w.timeout + w.progress.Sub(w.began) - stalled
	shared := w.timeout - time.Since(w.link.congested)
	return min(max(own, shared), congestedTimeouts*w.timeout-stalled, totalTimeouts*w.timeout-time.Since(w.began))
}

func (w *watchdog) advance() {
	w.link.mu.Lock()
	defer w.link.mu.Unlock()
	w.progress = time.Now()
	// Fast transfers show that the link has capacity, so they do not excuse a request that stalls.
	if w.progress.Sub(w.began) > min(w.timeout/4, 3*time.Second) {
		w.link.congested = w.progress
	}
}

type progressReader struct {
	io.ReadCloser
	watchdog *watchdog
}

func (r progressReader) Read(p []byte) (int, error) {
	n, err := r.ReadCloser.Read(p)
	if n > 0 {
		r.watchdog.advance()
	}
	return n, err
}

// WithProgress makes each read count as progress of the request that ctx belongs to.
func WithProgress(ctx context.Context, r io.ReadCloser) io.ReadCloser {
	if w, ok := ctx.Value(watchdogKey{}).(*watchdog); ok {
		return progressReader{r, w}
	}
	return r
}
