package admin

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"millrace/internal/api/adminapi"
)

// A broker finishes an attempt whether or not the client still waits. So the client must report the attempt's result,
// or that it is unknown, and never a plain failure.
func TestFailoverReportsItsResultOrThatItIsUnknown(t *testing.T) {
	const timeout, poll = 2 * time.Second, 500 * time.Millisecond
	const unknown = "the failover may still take place"
	refusal := adminapi.Outcome{Code: -1, Message: "no topic matches"}.Err()
	for name, test := range map[string]struct {
		// The attempt runs for takes. Then the connection fails with lost, or the broker responds with refusal.
		takes         time.Duration
		lost, refusal error
		want          *Error
	}{
		"done in time":              {takes: time.Second},
		"done after the timeout":    {takes: timeout + 10*time.Second},
		"refused after the timeout": {takes: 2 * timeout, refusal: refusal, want: &Error{Kind: Rejected, Message: "no topic matches"}},
		"never done":                {takes: time.Hour, want: &Error{Kind: Timeout, Message: unknown}},
		"connection lost":           {takes: time.Second, lost: io.EOF, want: &Error{Kind: Unreachable, Message: unknown}},
	} {
		synctest.Test(t, func(t *testing.T) {
			end := time.Now().Add(test.takes)
			broker := func(string, []byte) ([]byte, error) {
				if time.Now().Before(end) {
					return []byte(`{"running":true}`), nil
				}
				return []byte(`{"failover":{"confirmed":true}}`), test.refusal
			}
			transport := func(ctx context.Context, _ int32) adminapi.Transport {
				return func(payload []byte) ([]byte, error) {
					time.Sleep(poll)
					if ctx.Err() != nil {
						return nil, ctx.Err()
					}
					if test.lost != nil && !time.Now().Before(end) {
						return nil, test.lost
					}
					return adminapi.Serve(payload, broker)
				}
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			f, err := attemptFailover(ctx, transport, 1, adminapi.MirrorFailoverRequest{Planned: true})
			got, explained := errors.AsType[*Error](err)
			if test.want == nil {
				if err != nil || !f.Confirmed {
					t.Errorf("%s: got %+v and error %v, want the broker's result", name, f, err)
				}
			} else if !explained || got.Kind != test.want.Kind || !strings.HasPrefix(got.Message, test.want.Message) {
				t.Errorf("%s: got %#v, want %#v", name, err, test.want)
			}
		})
	}
}
