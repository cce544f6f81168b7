// Package background runs the tasks of a store. All end when the node stops, and the first fatal error is kept.
package background

import (
	"errors"
	"fmt"
	"io"
	"time"

	"millrace/node/host"
)

// ErrStopped is the reason of a wait that the shutdown has ended.
var ErrStopped = errors.New("the node is stopping")

// Tasks are the background tasks of a node.
type Tasks struct {
	host     host.Host
	failed   *host.Future[error]
	stopping *host.Future[struct{}]
	ended    []*host.Future[struct{}] // one for each task; appended to only during Open
}

// New returns a group without tasks.
func New(h host.Host) *Tasks {
	return &Tasks{
		host: h, failed: host.NewFuture[error](h.Tasks), stopping: host.NewFuture[struct{}](h.Tasks),
	}
}

// Failed returns a future that is set to the node's first fatal error, such as a failed disk write.
func (t *Tasks) Failed() *host.Future[error] { return t.failed }

// Stopping is set when the data directory is being closed.
func (t *Tasks) Stopping() *host.Future[struct{}] { return t.stopping }

// Fail records and logs the node's first fatal error.
func (t *Tasks) Fail(err error) {
	if err != nil && !errors.Is(err, ErrStopped) && t.failed.Set(err) {
		t.host.Log.Error("fatal error; the node must be restarted", "reason", err)
	}
}

// NewToken fills token with random bytes, by which the catalog recognizes a retried command. On an error it fails the
// node and returns false.
func (t *Tasks) NewToken(token []byte) bool {
	if _, err := io.ReadFull(t.host.Secure, token); err != nil {
		t.Fail(fmt.Errorf("generate a request token: %w", err))
		return false
	}
	return true
}

// Reason returns the error for an aborted wait: the node's fatal error, or else ErrStopped.
func (t *Tasks) Reason() error {
	if err, ok := t.failed.Try(); ok {
		return fmt.Errorf("the node has failed: %w", err)
	}
	return ErrStopped
}

// Stop tells all tasks to end.
func (t *Tasks) Stop() { t.stopping.Set(struct{}{}) }

// Wait returns when all tasks have ended.
func (t *Tasks) Wait() {
	for _, ended := range t.ended {
		ended.Get()
	}
}

// Stopped reports whether the node is stopping.
func (t *Tasks) Stopped() bool {
	_, stopped := t.stopping.Try()
	return stopped
}

// StoppedOrFailed reports whether the node is stopping or has had a fatal error.
func (t *Tasks) StoppedOrFailed() bool {
	_, failed := t.failed.Try()
	return failed || t.Stopped()
}

// Watch wakes w when the node fails or stops. The caller must call unwatch, or it leaks the waiter.
func (t *Tasks) Watch(w host.Waiter) (unwatch func()) {
	t.failed.Watch(w)
	t.stopping.Watch(w)
	return func() {
		t.stopping.Unwatch(w)
		t.failed.Unwatch(w)
	}
}

// Await waits for a future. It returns false if the node fails or stops first.
func Await[T any](t *Tasks, f *host.Future[T]) (T, bool) { return AwaitUntil(t, f, host.Never) }

// AwaitUntil is Await with a deadline.
func AwaitUntil[T any](t *Tasks, f *host.Future[T], deadline host.Instant) (T, bool) {
	w := t.host.Tasks.NewWaiter()
	f.Watch(w)
	defer t.Watch(w)()
	var v T
	done := func() (ok bool) {
		v, ok = f.Try()
		return ok
	}
	ok := t.Until(w, deadline, done) || done()
	return v, ok
}

// Until waits until done returns true, calling it whenever w is woken. It returns false at the deadline, or if the node
// has failed or is stopping.
func (t *Tasks) Until(w host.Waiter, deadline host.Instant, done func() bool) bool {
	for !done() {
		if t.StoppedOrFailed() || !w.WaitUntil(deadline) {
			return false
		}
	}
	return true
}

// Start starts a task. Its waiter is woken when the node stops.
func (t *Tasks) Start(name string, run func(host.Waiter)) {
	t.StartWith(name, t.host.Tasks.NewWaiter(), run)
}

// StartWith starts a task with the caller's waiter, which is woken when the node stops.
func (t *Tasks) StartWith(name string, w host.Waiter, run func(host.Waiter)) {
	t.Spawn(name, func() {
		t.stopping.Watch(w)
		run(w)
	})
}

// Spawn starts a task that shutdown waits for. It is not woken, so run must notice the shutdown by other means.
func (t *Tasks) Spawn(name string, run func()) {
	ended := host.NewFuture[struct{}](t.host.Tasks)
	t.ended = append(t.ended, ended)
	t.host.Tasks.Go(name, func() {
		run()
		ended.Set(struct{}{})
	})
}

// Every starts a task that alternately waits for interval and calls do, until the node stops.
func (t *Tasks) Every(name string, interval time.Duration, do func()) {
	t.Start(name, func(w host.Waiter) {
		for next := t.host.Clock.Now().Add(interval); ; next = t.host.Clock.Now().Add(interval) {
			for w.WaitUntil(next) {
				if t.Stopped() {
					return
				}
			}
			do()
		}
	})
}

// PaceBy sleeps for bytes/rate seconds, and reads the rate again every second. A rate <= 0 means no limit. It returns
// false if the node is stopping.
func (t *Tasks) PaceBy(bytes int, rate func() int64) bool {
	for owed := float64(bytes); owed > 0 && !t.Stopped(); {
		now := float64(rate())
		switch {
		case now <= 0:
			return true
		case owed <= now:
			t.host.Clock.Sleep(time.Duration(owed / now * float64(time.Second)))
			return !t.Stopped()
		}
		t.host.Clock.Sleep(time.Second)
		owed -= now
	}
	return !t.Stopped()
}
