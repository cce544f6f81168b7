package cleaning

import (
	"errors"
	"testing"
	"time"

	"millrace/node/catalog"
	"millrace/node/host"
	"millrace/node/shard"
	"millrace/node/store/internal/background"
	"millrace/node/store/internal/peercall"
	"millrace/sim"
)

// slowMetadata responds to every read index after a delay.
type slowMetadata struct {
	Node
	h     host.Host
	delay time.Duration
}

func (slowMetadata) Catalog() *catalog.Image { return &catalog.Image{} }

func (m slowMetadata) PostReadIndex() *shard.Pending {
	pending := host.NewFuture[shard.Result](m.h.Tasks)
	m.h.Tasks.Go("response", func() {
		m.h.Clock.Sleep(m.delay)
		pending.Set(shard.Result{})
	})
	return pending
}

// TestConfirmDuringARead calls Confirm while the read index of an earlier caller is pending, which must not count.
func TestConfirmDuringARead(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		delay, after, wantTime time.Duration
		want                   error
	}{
		{500 * ms, 100 * ms, 900 * ms, nil},
		{time.Hour, 500 * ms, policyTimeout - 500*ms, ErrPolicyUnconfirmed},
		{time.Hour, 2 * policyTimeout, 0, ErrPolicyUnconfirmed},
	} {
		w := sim.New(1, sim.Options{Limit: time.Minute})
		w.AddNode("n").Boot(func(h host.Host) {
			defer w.Stop()
			m, peers := slowMetadata{h: h, delay: c.delay}, &peercall.Caller{RoundTrip: func() time.Duration { return 0 }}
			p := NewPolicies(&Options{Node: m, Host: h, Tasks: background.New(h), Peers: peers})
			h.Tasks.Go("deletion-policy", func() { p.Run(m) })
			h.Tasks.Go("earlier", func() { _, _ = p.await() })
			h.Clock.Sleep(c.after)
			began := h.Clock.Now()
			_, err := p.Confirm()
			if took := h.Clock.Now().Sub(began); !errors.Is(err, c.want) || (took-c.wantTime).Abs() > 50*ms {
				t.Errorf("%v into a read of %v: got %v after %v, want %v after %v",
					c.after, c.delay, err, took, c.want, c.wantTime)
			}
		})
		if err := w.Run(); err != nil {
			t.Error(err)
		}
		w.Close()
	}
}
