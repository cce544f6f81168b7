package transfer

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestRenewalDelaysNoRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		r := &Renewed[time.Time]{Lifetime: t.Context(), Fetch: func(ctx context.Context) (_, _ time.Time, err error) {
			err = pause(ctx, 5*time.Second)
			if n := calls.Add(1); n > 1 && n < 10 {
				err = errors.New("the issuer is down")
			}
			expires := time.Now().Add(time.Hour)
			return expires, expires, err
		}}
		if _, err := r.Get(t.Context()); err != nil {
			t.Fatalf("got %v, want a secret", err)
		}
		for range 90 * 60 {
			time.Sleep(time.Second)
			began := time.Now()
			if expires, err := r.Get(t.Context()); err != nil || !expires.After(began) || time.Since(began) > 0 {
				t.Fatalf("at %v: got a secret until %v, %v, after %v, want a valid one at once", began, expires, err, time.Since(began))
			}
		}
		if got := calls.Load(); got != 10 {
			t.Errorf("got %d calls of the issuer, want 10", got)
		}
	})
}

func TestHungIssuer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &Renewed[string]{Lifetime: t.Context(), Fetch: func(ctx context.Context) (string, time.Time, error) {
			return "", time.Time{}, pause(ctx, time.Hour)
		}}
		began := time.Now()
		// The first request ends at its deadline, the second with the renewal, and the third gets that renewal's error.
		for _, c := range []struct{ timeout, end time.Duration }{{time.Second, time.Second}, {time.Hour, renewalTimeout}, {time.Hour, renewalTimeout}} {
			ctx, cancel := context.WithTimeout(t.Context(), c.timeout)
			if _, err := r.Get(ctx); err == nil || time.Since(began) != c.end {
				t.Errorf("got %v at %v, want an error at %v", err, time.Since(began), c.end)
			}
			cancel()
		}
	})
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err()
}
