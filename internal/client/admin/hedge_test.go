package admin

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestHedgedReadSkipsHungBrokers(t *testing.T) {
	for _, c := range []struct {
		hung, calls int32
		took        time.Duration
		err         error
	}{
		{0, 1, 0, nil},
		{2, 3, 2 * hedgeAfter, nil},
		{100, 1 + maxHedges, time.Minute, context.DeadlineExceeded},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var calls atomic.Int32
			began := time.Now()
			_, err := hedged(ctx, func(ctx context.Context, _ ...string) (struct{}, error) {
				if calls.Add(1) <= c.hung {
					<-ctx.Done()
				}
				return struct{}{}, ctx.Err()
			})
			if took := time.Since(began); err != c.err || took != c.took || calls.Load() != c.calls {
				t.Errorf("got %v after %v and %d calls, want %+v", err, took, calls.Load(), c)
			}
		})
	}
}
