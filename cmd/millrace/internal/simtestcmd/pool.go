package simtestcmd

import (
	"context"
	"iter"
	"sync"

	"millrace/internal/testkit/wasmtest"
)

// maxAhead is the number of results for each job that may wait for an earlier one.
const maxAhead = 16

type runFunc func(context.Context, wasmtest.Case) (wasmtest.Result, error)

type outcome struct {
	test   wasmtest.Case
	result wasmtest.Result
	err    error
}

// inOrder runs cases in parallel, and yields their outcomes in the order of the cases. It ends early if the context
// does. No case is running when it has ended.
func inOrder(ctx context.Context, jobs int, cases iter.Seq[wasmtest.Case], run runFunc) iter.Seq[outcome] {
	return func(yield func(outcome) bool) {
		var running sync.WaitGroup
		defer running.Wait()
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		slots, pending := make(chan struct{}, jobs), make(chan chan outcome, min(jobs, 1024)*maxAhead)
		running.Go(func() {
			defer close(pending)
			for test := range cases {
				done := make(chan outcome, 1)
				if !send(ctx, slots, struct{}{}) || !send(ctx, pending, done) {
					return
				}
				running.Go(func() {
					result, err := run(ctx, test)
					<-slots
					done <- outcome{test, result, err}
				})
			}
		})
		for done := range pending {
			if !yield(<-done) {
				return
			}
		}
	}
}

// send reports whether it has sent a value before the context ended.
func send[T any](ctx context.Context, to chan<- T, value T) bool {
	select {
	case to <- value:
		return true
	case <-ctx.Done():
		return false
	}
}
