package ctxtime

import (
	"context"
	"fmt"
	"time"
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

// Poll calls attempt until it reports done, with a pause of interval between calls, and returns the error of that call.
// It always makes at least one attempt. If the context ends first, the result wraps the context's cause and the error
// of the last attempt, if any.
func Poll(ctx context.Context, interval time.Duration, attempt func() (done bool, err error)) error {
	for {
		done, err := attempt()
		if done {
			return err
		}
		if Sleep(ctx, interval) == nil {
			continue
		}
		if err == nil {
			return context.Cause(ctx)
		}
		return fmt.Errorf("%w (%w)", err, context.Cause(ctx))
	}
}
