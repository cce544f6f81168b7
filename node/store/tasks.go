package store

import (
	"errors"
	"fmt"
	"io"
	"time"

	"millrace/node/host"
)

var errStopped = errors.New("the node is stopping")

// tasks are what runs beside the shards of a node. All of them end when the node stops; the first that fails says why it
// cannot go on.
type tasks struct {
	host     host.Host
	failed   *host.Future[error]
	stopping *host.Future[struct{}]
	ended    []*host.Future[struct{}] // written by Open only
}

func newTasks(h host.Host) *tasks {
	return &tasks{host: h, failed: host.NewFuture[error](h.Tasks), stopping: host.NewFuture[struct{}](h.Tasks)}
}

// Failed is set when the node cannot go on, with the reason: a disk that failed, a log that cannot be written.
func (t *tasks) Failed() *host.Future[error] { return t.failed }

// Stopping is set when the data directory is being closed.
func (t *tasks) Stopping() *host.Future[struct{}] { return t.stopping }

// fail notes the first reason why the node cannot go on.
func (t *tasks) fail(err error) {
	if err != nil && !errors.Is(err, errStopped) && t.failed.Set(err) {
		t.host.Log.Error("fatal error; the node must be restarted", "reason", err)
	}
}

// newToken fills a token, which tells a request from its repetition. False says that the node cannot go on.
func (t *tasks) newToken(token []byte) bool {
	if _, err := io.ReadFull(t.host.Secure, token); err != nil {
		t.fail(fmt.Errorf("generate a request token: %w", err))
		return false
	}
	return true
}

// reason is why a wait was given up.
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

// over says that the node has stopped or failed.
func (t *tasks) over() bool {
	_, failed := t.failed.Try()
	return failed || t.stopped()
}

// await waits for a future, until the node fails or stops; then it returns false.
func await[T any](t *tasks, f *host.Future[T]) (T, bool) { return awaitUntil(t, f, host.Never) }

// awaitUntil is await with a deadline.
func awaitUntil[T any](t *tasks, f *host.Future[T], deadline host.Instant) (T, bool) {
	w := t.host.Tasks.NewWaiter()
	f.Watch(w)
	t.failed.Watch(w)
	t.stopping.Watch(w)
	defer t.failed.Unwatch(w) // they live as long as the node
	defer t.stopping.Unwatch(w)
	var v T
	done := func() (ok bool) {
		v, ok = f.Try()
		return ok
	}
	ok := t.until(w, deadline, done) || done()
	return v, ok
}

// until waits until done says so, which it looks at whenever w is woken. It returns false at the deadline, or when the node
// has failed or stopped.
func (t *tasks) until(w host.Waiter, deadline host.Instant, done func() bool) bool {
	for !done() {
		if t.over() || !w.WaitUntil(deadline) {
			return false
		}
	}
	return true
}

// task starts a task. Its waiter is woken when the node stops.
func (t *tasks) task(name string, run func(host.Waiter)) {
	t.taskOf(name, t.host.Tasks.NewWaiter(), run)
}

// taskOf is task with a waiter that is there already.
func (t *tasks) taskOf(name string, w host.Waiter, run func(host.Waiter)) {
	t.last(name, func() {
		t.stopping.Watch(w)
		run(w)
	})
}

// last starts a task that ends by itself after the node has begun to stop.
func (t *tasks) last(name string, run func()) {
	ended := host.NewFuture[struct{}](t.host.Tasks)
	t.ended = append(t.ended, ended)
	t.host.Tasks.Go(name, func() {
		run()
		ended.Set(struct{}{})
	})
}

// every starts a task that does something at intervals, first after the first interval, until the node stops.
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

// pace waits as long as so many bytes may take at a rate in bytes a second; false says that the node stops.
func (t *tasks) pace(bytes int, rate int64) bool {
	if rate > 0 {
		t.host.Clock.Sleep(time.Duration(int64(bytes) * int64(time.Second) / rate))
	}
	return !t.stopped()
}

// paceBy is pace at a rate that may change meanwhile. One that is not positive is no bound.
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
