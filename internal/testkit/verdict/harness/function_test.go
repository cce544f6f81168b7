package harness

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"millrace/internal/testkit/testcluster"
)

// starter returns a function that starts a program on a cluster of one broker.
func starter(t *testing.T) (*run, func(func(context.Context, Start) error) *call) {
	r := newRun(Options{Function: &Function{}, Output: io.Discard})
	var err error
	if r.cluster, err = testcluster.Start(t.Context(), testcluster.Options{Nodes: 1}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(r.close)
	return r, func(do func(context.Context, Start) error) *call {
		started, err := function{&Function{Run: do}, r}.start(1)
		if err != nil {
			t.Fatal(err)
		}
		return started.(*call)
	}
}

func TestFunctionEndsLikeAProcess(t *testing.T) {
	_, start := starter(t)
	for want, end := range map[string]func(context.Context) error{
		"":                        func(ctx context.Context) error { return fmt.Errorf("polling: %w", ctx.Err()) },
		"no database":             func(context.Context) error { return errors.New("no database\nat all") },
		"an error without a text": func(context.Context) error { return errors.New("") },
		"panic: nil map":          func(context.Context) error { panic("nil map") },
		"its goroutine was ended,": func(context.Context) error {
			runtime.Goexit()
			return nil
		},
	} {
		c := start(func(ctx context.Context, _ Start) error {
			<-ctx.Done()
			return end(ctx)
		})
		c.terminate()
		<-c.done
		if got := c.failure(true); !strings.HasPrefix(got, want) || (got == "") != (want == "") || !c.relay.Closed() {
			t.Errorf("got the failure %q and a closed relay %t, want %q and true", got, c.relay.Closed(), want)
		}
	}
}

func TestPausedFunctionDoesNotExit(t *testing.T) {
	_, start := starter(t)
	paused := make(chan struct{})
	c := start(func(context.Context, Start) error {
		<-paused
		return errors.New("timed out")
	})
	c.pause()
	close(paused)
	time.Sleep(20 * time.Millisecond)
	if c.exited() {
		t.Error("got an exit during a pause, want it afterwards")
	}
	c.resume()
	<-c.done
	if got := c.failure(false); got != "timed out" {
		t.Errorf("got the failure %q, want the function's error", got)
	}
}

func TestCrashPrecedesTheContextAndDoesNotWait(t *testing.T) {
	r, start := starter(t)
	seen := make(chan string)
	c := start(func(ctx context.Context, s Start) error {
		<-ctx.Done()
		fmt.Fprint(s.Output, "too late")
		seen <- fmt.Sprint(s.Relay.Closed(), context.Cause(ctx))
		return nil
	})
	c.kill()
	if got, want := <-seen, fmt.Sprint(true, ErrCrashed); got != want || r.output.String() != "" {
		t.Errorf("got %q and the output %q, want %q and none", got, r.output.String(), want)
	}
}
