package webtest

import (
	"sync/atomic"
	"time"

	"millrace"
	"millrace/node"
	"millrace/node/host"
)

// WallClock shifts the wall clock of brokers, so that a test need not wait for an expiry. Timeouts are not affected.
type WallClock struct{ shift atomic.Int64 }

// Install is for Options.Change. It replaces the broker's Tune.
func (w *WallClock) Install(o *millrace.Options) {
	o.Tune = func(_ *node.Config, h *host.Host) { h.Clock = shiftedClock{h.Clock, w} }
}

// Shift sets how far the brokers are ahead of the real time.
func (w *WallClock) Shift(d time.Duration) { w.shift.Store(int64(d)) }

type shiftedClock struct {
	host.Clock
	by *WallClock
}

func (c shiftedClock) Wall() time.Time { return c.Clock.Wall().Add(time.Duration(c.by.shift.Load())) }
