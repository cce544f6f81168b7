package ctxtime

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v7"
)

// Sleep waits for d. It returns ctx.Err() if the context ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}

// Retry says how often, and for how long, an attempt is repeated. A zero limit is none.
type Retry struct {
	// Pause is the time between attempts. It doubles up to MaxPause, if that is longer.
	Pause, MaxPause time.Duration
	For             time.Duration
	Attempts        uint
}

var errNotDone = errors.New("not done")

// Do calls attempt until it reports done, a limit is reached or the context ends, and returns the last call's error.
// It always makes at least one attempt.
func (r Retry) Do(ctx context.Context, attempt func() (done bool, err error)) (last error) {
	pauses := &backoff.ExponentialBackOff{InitialInterval: r.Pause, Multiplier: 2, MaxInterval: max(r.Pause, r.MaxPause)}
	_, _ = backoff.Retry(ctx, func() (done bool, err error) {
		if done, last = attempt(); !done {
			return false, errNotDone
		}
		return true, nil
	}, backoff.WithBackOff(pauses), backoff.WithMaxElapsedTime(r.For), backoff.WithMaxTries(r.Attempts))
	return last
}

// Poll is Retry.Do without limits. If the context ends first, the result wraps the context's cause and the error of
// the last attempt, if any.
func Poll(ctx context.Context, interval time.Duration, attempt func() (done bool, err error)) error {
	done := false
	err := Retry{Pause: interval}.Do(ctx, func() (_ bool, err error) {
		done, err = attempt()
		return done, err
	})
	switch {
	case done:
		return err
	case err == nil:
		return context.Cause(ctx)
	}
	return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
}
