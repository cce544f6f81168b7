package admin

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// failingRequestor counts its requests, and fails each with err.
type failingRequestor struct {
	err      error
	requests int
}

func (r *failingRequestor) Request(context.Context, kmsg.Request) (kmsg.Response, error) {
	r.requests++
	return nil, r.err
}

func TestFallbackDoesNotResendACanceledRequest(t *testing.T) {
	first, second := &failingRequestor{err: io.EOF}, &failingRequestor{}
	ctx, cancel := context.WithCancel(t.Context())
	_, err := fallback{first, second}.Request(ctx, kmsg.NewPtrDescribeClusterRequest())
	if err != nil || second.requests != 1 {
		t.Fatalf("after a failure: got %v and %d further requests, want no error and 1", err, second.requests)
	}

	cancel()
	first.err, second.requests = context.Canceled, 0
	_, err = fallback{first, second}.Request(ctx, kmsg.NewPtrDescribeClusterRequest())
	if !errors.Is(err, context.Canceled) || second.requests != 0 {
		t.Errorf("after a cancellation: got %v and %d further requests, want %v and 0", err, second.requests, first.err)
	}
}
