package tasks

import (
	"errors"
	"time"

	"millrace/node/host"
)

// ErrStopped is the error of work that ended because its group was stopped.
var ErrStopped = errors.New("the broker is stopping")

// Group is a set of tasks that stop together. Any task may call its methods.
type Group struct {
	host     host.Host
	stopping *host.Future[struct{}]
	ended    *host.Future[struct{}]
	running  *host.Ref
}

// NewGroup returns an empty group.
func NewGroup(h host.Host) *Group {
	g := &Group{host: h, stopping: host.NewFuture[struct{}](h.Tasks), ended: host.NewFuture[struct{}](h.Tasks)}
	g.running = host.NewRef(h.Tasks, func() { g.ended.Set(struct{}{}) })
	return g
}

// Go starts a task. It returns false if the group has stopped and all of its tasks have ended.
func (g *Group) Go(name string, run func()) bool {
	if !g.running.Acquire() {
		return false
	}
	g.host.Tasks.Go(name, func() {
		run()
		g.running.Release()
	})
	return true
}

// Stop tells the tasks to end.
func (g *Group) Stop() {
	if g.stopping.Set(struct{}{}) {
		g.running.Release()
	}
}

// Wait returns when the group has stopped and all of its tasks have ended.
func (g *Group) Wait() { g.ended.Get() }

// Stopping is set by Stop.
func (g *Group) Stopping() *host.Future[struct{}] { return g.stopping }

// Stopped reports whether Stop was called.
func (g *Group) Stopped() bool {
	_, stopped := g.stopping.Try()
	return stopped
}

// Sleep pauses the calling task. It returns false as soon as the group stops.
func (g *Group) Sleep(d time.Duration) bool {
	_, stopped := Await(g, g.stopping, d)
	return !stopped
}

// Await waits for a future. It returns false after the timeout, or when the group stops.
func Await[T any](g *Group, f *host.Future[T], timeout time.Duration) (T, bool) {
	w, deadline := g.host.Tasks.NewWaiter(), g.host.Clock.Now().Add(timeout)
	f.Watch(w)
	g.stopping.Watch(w)
	for {
		if _, set := f.Try(); set || g.Stopped() || !w.WaitUntil(deadline) {
			break
		}
	}
	f.Unwatch(w)
	g.stopping.Unwatch(w)
	return f.Try()
}

// Each calls do for 0 to n-1, in at most width tasks. After an error it starts no further calls, and returns that error.
func (g *Group) Each(name string, n, width int, do func(i int) error) error {
	next, failed := host.NewCounter(g.host.Tasks), host.NewFuture[error](g.host.Tasks)
	workers := NewGroup(g.host)
	for range min(n, width) {
		workers.Go(name, func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				if _, over := failed.Try(); over || g.Stopped() {
					failed.Set(ErrStopped)
					return
				}
				if err := do(i); err != nil {
					failed.Set(err)
				}
			}
		})
	}
	workers.Stop()
	workers.Wait()
	err, _ := failed.Try()
	return err
}
