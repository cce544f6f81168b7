package failtest

import (
	"fmt"
	"runtime"
	"strings"
	"sync"
	"testing"
)

// T is a test whose Errorf and Fatalf record their message, and fail nothing.
type T struct {
	testing.TB
	messages strings.Builder
}

// Errorf records a message.
func (t *T) Errorf(format string, args ...any) { fmt.Fprintf(&t.messages, format+"\n", args...) }

// Fatalf records a message, and ends the goroutine.
func (t *T) Fatalf(format string, args ...any) {
	t.Errorf(format, args...)
	runtime.Goexit()
}

// Want fails the test unless do fails with a message that has all parts. It logs and returns the message.
func Want(t testing.TB, do func(*T), parts ...string) string {
	t.Helper()
	inner := &T{TB: t}
	var done sync.WaitGroup
	done.Go(func() { do(inner) })
	done.Wait()
	got := inner.messages.String()
	t.Logf("got the failure: %s", got)
	for _, part := range parts {
		if !strings.Contains(got, part) {
			t.Errorf("want a failure with %q", part)
		}
	}
	return got
}
