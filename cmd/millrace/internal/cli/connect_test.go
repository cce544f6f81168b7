package cli

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"
)

func TestAwaitBroker(t *testing.T) {
	errRefused := &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}
	errOther := errors.New("authentication failed")
	for _, c := range []struct {
		name     string
		timeout  time.Duration
		noWait   bool
		upAfter  time.Duration
		then     error
		want     error
		wantTook time.Duration
	}{
		{name: "broker comes up", upAfter: 2 * time.Second, wantTook: 2 * time.Second},
		{name: "other errors end the wait", upAfter: time.Second, then: errOther, want: errOther, wantTook: time.Second},
		{name: "nothing listens", timeout: defaultTimeout, upAfter: time.Hour, want: errRefused, wantTook: ConnectTimeout},
		{name: "short --timeout", timeout: 2 * time.Second, upAfter: time.Hour, want: errRefused, wantTook: 2 * time.Second},
		{name: "no wait", noWait: true, upAfter: time.Second, want: errRefused},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, began := &Session{Timeout: c.timeout, NoWait: c.noWait}, time.Now()
			err := s.AwaitBroker(t.Context(), func(ctx context.Context) error {
				if time.Since(began) < c.upAfter {
					return cmp.Or(ctx.Err(), error(errRefused))
				}
				return c.then
			})
			if took := time.Since(began); err != c.want || took != c.wantTook {
				t.Errorf("%s: got %v after %v, want %v after %v", c.name, err, took, c.want, c.wantTook)
			}
		})
	}
}

func TestResetConnectionPointsToTheProbe(t *testing.T) {
	for cause, want := range map[error]string{syscall.ECONNRESET: "/readyz", syscall.ECONNREFUSED: "millrace start"} {
		if got := new(Session).explainUnreachable(new(cobra.Command), cause).Hint; !strings.Contains(got, want) {
			t.Errorf("%v: got the hint %q, want one with %q", cause, got, want)
		}
	}
}
