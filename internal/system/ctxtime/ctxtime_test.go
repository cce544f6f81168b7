package ctxtime

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		began := time.Now()
		if err := Sleep(ctx, 2*time.Second); err != nil || time.Since(began) != 2*time.Second {
			t.Errorf("got %v after %v, want nil after 2s", err, time.Since(began))
		}
		if err := Sleep(ctx, time.Hour); err != context.DeadlineExceeded || time.Since(began) != 3*time.Second {
			t.Errorf("got %v after %v, want the context's error after 3s", err, time.Since(began))
		}
	})
}

func TestPoll(t *testing.T) {
	errAttempt, errLate := errors.New("attempt failed"), errors.New("too late")
	for _, c := range []struct {
		name     string
		doneAt   int // the attempt that reports done, or 0 for none
		err      error
		attempts int
		want     []error
	}{
		{"succeeds", 2, nil, 2, []error{nil}},
		{"fails permanently", 2, errAttempt, 2, []error{errAttempt}},
		{"expires", 0, nil, 3, []error{errLate}},
		{"expires after failures", 0, errAttempt, 3, []error{errAttempt, errLate}},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeoutCause(t.Context(), 2500*time.Millisecond, errLate)
			defer cancel()
			attempts := 0
			err := Poll(ctx, time.Second, func() (bool, error) {
				attempts++
				return attempts == c.doneAt, c.err
			})
			if attempts != c.attempts {
				t.Errorf("%s: got %d attempts, want %d", c.name, attempts, c.attempts)
			}
			for _, want := range c.want {
				if !errors.Is(err, want) {
					t.Errorf("%s: got %v, want %v", c.name, err, want)
				}
			}
		})
	}
}
