package store

import (
	"errors"
	"fmt"
	"io"
	"time"

	"millrace/internal/base/loglimit"
	"millrace/node/host"
)

var errStopped = errors.New("the node is stopping")

// tasks manages the background tasks of a node. All end when the node stops. The first fatal error is kept in failed.
type tasks struct {
	host host.Host
	// limited is the log for warnings whose cause can repeat quickly.
	limited  *loglimit.Log
	failed   *host.Future[error]
	stopping *host.Future[struct{}]
	ended    []*host.Future[struct{}] // one for each task; appended to only during Open
}

func newTasks(h host.Host) *tasks {
	return &tasks{
		host: h, limited: loglimit.New(h), failed: host.NewFuture[error](h.Tasks), stopping: host.NewFuture[struct{}](h.Tasks),
	}
}

// Failed returns a future that is set to the node's first fatal error, such as a failed disk write.
func (t *tasks) Failed() *host.Future[error] { return t.failed }

// Stopping is set when the data directory is being closed.
func (t *tasks) Stopping() *host.Future[struct{}] { return t.stopping }

// fail records and logs the node's first fatal error.
func (t *tasks) fail(err error) {
	if err != nil && !errors.Is(err, errStopped) && t.failed.Set(err) {
		t.host.Log.Error("fatal error; the node must be restarted", "reason", err)
	}
}

// newToken fills token with random bytes, by which the catalog recognizes a retried command. On an error it fails the
// node and returns false.
func (t *tasks) newToken(token []byte) bool {
	if _, err := io.ReadFull(t.host.Secure, token); err != nil {
		t.fail(fmt.Errorf("generate a request token: %w", err))
		return false
	}
	return true
}

// reason returns the error for an aborted wait: the node's fatal error, or else errStopped.
func (t *tasks) reason() error {
	if err, ok := t.failed.Try(); ok {
		return fmt.Errorf("the node has failed: %w", err)
	}
	return errStopped
}

func (t *tasks) stopped() bool {
	_, stopped := t.stopping.Try()
	return stopped
}

// stoppedOrFailed reports whether the node is stopping or has had a fatal error.
func (t *tasks) stoppedOrFailed() bool {
	_, failed := t.failed.Try()
	return failed || t.stopped()
}

// await waits for a future. It returns false if the node fails or stops first.
func await[T any](t *tasks, f *host.Future[T]) (T, bool) { return awaitUntil(t, f, host.Never) }

// awaitUntil is await with a deadline.
func awaitUntil[T any](t *tasks, f *host.Future[T], deadline host.Instant) (T, bool) {
	w := t.host.Tasks.NewWaiter()
	f.Watch(w)
	t.failed.Watch(w)
	t.stopping.Watch(w)
	defer t.failed.Unwatch(w) // these futures outlive the call, and would leak the waiter
	defer t.stopping.Unwatch(w)
	var v T
	done := func() (ok bool) {
		v, ok = f.Try()
		return ok
	}
	ok := t.until(w, deadline, done) || done()
	return v, ok
}

// until waits until done returns true, calling it whenever w is woken. It returns false at the deadline, or if the node
// has failed or is stopping.
func (t *tasks) until(w host.Waiter, deadline host.Instant, done func() bool) bool {
	for !done() {
		if t.stoppedOrFailed() || !w.WaitUntil(deadline) {
			return false
		}
	}
	return true
}

// task starts a task. Its waiter is woken when the node stops.
func (t *tasks) task(name string, run func(host.Waiter)) {
	t.taskOf(name, t.host.Tasks.NewWaiter(), run)
}

// taskOf starts a task with the caller's waiter, which is woken when the node stops.
func (t *tasks) taskOf(name string, w host.Waiter, run func(host.Waiter)) {
	t.spawn(name, func() {
		t.stopping.Watch(w)
		run(w)
	})
}

// spawn starts a task that shutdown waits for. It is not woken, so run must notice the shutdown by other means.
func (t *tasks) spawn(name string, run func()) {
	ended := host.NewFuture[struct{}](t.host.Tasks)
	t.ended = append(t.ended, ended)
	t.host.Tasks.Go(name, func() {
		run()
		ended.Set(struct{}{})
	})
}

// every starts a task that alternately waits for interval and calls do, until the node stops.
func (t *tasks) every(name string, interval time.Duration, do func()) {
	t.task(name, func(w host.Waiter) {
		for next := t.host.Clock.Now().Add(interval); ; next = t.host.Clock.Now().Add(interval) {
			for w.WaitUntil(next) {
				if t.stopped() {
					return
				}
			}
			do()
		}
	})
}

// paceBy sleeps for bytes/rate seconds, and reads the rate again every second. A rate <= 0 means no limit. It returns
// false if the node is stopping.
func (t *tasks) paceBy(bytes int, rate func() int64) bool {
	for owed := float64(bytes); owed > 0 && !t.stopped(); {
		now := float64(rate())
		switch {
		case now <= 0:
			return true
		case owed <= now:
			t.host.Clock.Sleep(time.Duration(owed / now * float64(time.Second)))
			return !t.stopped()
		}
		t.host.Clock.Sleep(time.Second)
		owed -= now
	}
	return !t.stopped()
}
