//go:build linux

package main

import (
	"context"
	"fmt"
	"sync"
)

// shareWorkers owns the clients of a scenario, and the workers that use them.
type shareWorkers struct {
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
	clients []shareClient
}

// newShareWorkers returns the context for the clients and workers. It ends when a worker fails, with that cause.
func newShareWorkers(ctx context.Context) (context.Context, *shareWorkers) {
	ctx, cancel := context.WithCancelCause(ctx)
	return ctx, &shareWorkers{cancel: cancel}
}

// start runs work count times side by side. Any return of work ends the context.
func (w *shareWorkers) start(name string, count int, work func() error) {
	for range count {
		w.running.Go(func() { w.cancel(fmt.Errorf("a worker of %s: %w", name, work())) })
	}
}

func (w *shareWorkers) stop() {
	w.cancel(nil)
	w.running.Wait()
	for _, c := range w.clients {
		c.stop()
	}
}
