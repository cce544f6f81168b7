package readindex

import (
	"testing"
	"time"

	"millrace/net/wire"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/sim"
)

// replica responds to its n-th request with code(n), after delay(n).
type replica struct {
	h        host.Host
	requests int
	respond  func(n int) (time.Duration, wire.ErrorCode)
}

func (r *replica) PostReadIndex() *shard.Pending {
	pending := host.NewFuture[shard.Result](r.h.Tasks)
	delay, code := r.respond(r.requests)
	r.requests++
	r.h.Tasks.Go("response", func() {
		r.h.Clock.Sleep(delay)
		pending.Set(shard.Result{Error: code})
	})
	return pending
}

func TestAwait(t *testing.T) {
	const never, deadline = 24 * time.Hour, 10 * time.Minute
	for _, c := range []struct {
		name string
		// The first request gets first after firstDelay, and the later ones get later after laterDelay.
		firstDelay, laterDelay time.Duration
		first, later           wire.ErrorCode
		wantConfirmed          bool
		wantTime               time.Duration
		maxRequests            int
	}{
		{"a slow link", 5 * time.Second, 5 * time.Second, wire.ErrNone, wire.ErrNone, true, 5 * time.Second, 3},
		{"a lost request", never, 0, wire.ErrNone, wire.ErrNone, true, time.Second, 2},
		{"one failure", 0, 0, wire.ErrNotLeaderOrFollower, wire.ErrNone, true, minFailedPause, 2},
		{"no controller", never, never, wire.ErrNone, wire.ErrNone, false, deadline, 20},
		{"a retired replica", 0, 0, wire.ErrNotLeaderOrFollower, wire.ErrNotLeaderOrFollower, false, deadline, 130},
	} {
		w := sim.New(1, sim.Options{Limit: time.Hour})
		w.AddNode("n").Boot(func(h host.Host) {
			defer w.Stop()
			source := &replica{h: h, respond: func(n int) (time.Duration, wire.ErrorCode) {
				if n == 0 {
					return c.firstDelay, c.first
				}
				return c.laterDelay, c.later
			}}
			began := h.Clock.Now()
			got := Await(source, h, background.New(h), began.Add(deadline))
			took := h.Clock.Now().Sub(began)
			if got != c.wantConfirmed || (took-c.wantTime).Abs() > c.wantTime/10 {
				t.Errorf("%s: got %t after %v, want %t after %v", c.name, got, took, c.wantConfirmed, c.wantTime)
			}
			if source.requests > c.maxRequests {
				t.Errorf("%s: got %d requests, want at most %d", c.name, source.requests, c.maxRequests)
			}
		})
		if err := w.Run(); err != nil {
			t.Errorf("%s: %v", c.name, err)
		}
		w.Close()
	}
}
