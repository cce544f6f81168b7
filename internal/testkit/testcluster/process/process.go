package process

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"
)

// ErrKilled is the result of whatever a killed process tries.
var ErrKilled = errors.New("the broker was killed")

// Process is one run of a broker. Its methods are safe for concurrent use.
type Process struct {
	// mu is held shared by changes of the disk, and exclusively by changes of the state.
	mu       sync.RWMutex
	killedAt atomic.Pointer[time.Time]
	// resumed is nil unless the process is paused.
	resumed atomic.Pointer[chan struct{}]
	// woken is closed and replaced by WakeTimers.
	woken atomic.Pointer[chan struct{}]
	turns turns
}

// New returns a running process.
func New() *Process {
	p := &Process{}
	p.woken.Store(new(make(chan struct{})))
	return p
}

// Kill returns when the last change of the disk that had begun is complete. No other follows.
func (p *Process) Kill() {
	p.mu.Lock()
	p.killedAt.CompareAndSwap(nil, new(time.Now()))
	p.mu.Unlock()
	p.Resume()
	p.WakeTimers()
}

// Killed reports whether Kill was called.
func (p *Process) Killed() bool { return p.killedAt.Load() != nil }

// Pause suspends the process, unless it was killed.
func (p *Process) Pause() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.Killed() {
		p.resumed.CompareAndSwap(nil, new(make(chan struct{})))
	}
}

// Resume ends a pause.
func (p *Process) Resume() {
	if resumed := p.resumed.Swap(nil); resumed != nil {
		close(*resumed)
	}
}

// Paused reports whether the process is paused.
func (p *Process) Paused() bool { return p.resumed.Load() != nil }

// Proceed blocks while the process is paused, and returns ErrKilled if it was killed.
func (p *Process) Proceed() error {
	p.awaitResume()
	if p.Killed() {
		return ErrKilled
	}
	return nil
}

func (p *Process) awaitResume() {
	for resumed := p.resumed.Load(); resumed != nil; resumed = p.resumed.Load() {
		<-*resumed
	}
}

// WakeTimers wakes every task that waits with a deadline, so that those that poll do so now. host.Waiter allows spurious wakes.
func (p *Process) WakeTimers() { close(*p.woken.Swap(new(make(chan struct{})))) }

// Log returns a logger that discards what the broker says after it was killed.
func (p *Process) Log(log *slog.Logger) *slog.Logger { return slog.New(&handler{log.Handler(), p}) }

type handler struct {
	slog.Handler
	process *Process
}

func (h *handler) Enabled(ctx context.Context, level slog.Level) bool {
	return !h.process.Killed() && h.Handler.Enabled(ctx, level)
}

// Handle checks again, because a log level that was set at runtime bypasses Enabled.
func (h *handler) Handle(ctx context.Context, r slog.Record) error {
	if h.process.Killed() {
		return nil
	}
	return h.Handler.Handle(ctx, r)
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &handler{h.Handler.WithAttrs(attrs), h.process}
}

func (h *handler) WithGroup(name string) slog.Handler {
	return &handler{h.Handler.WithGroup(name), h.process}
}
