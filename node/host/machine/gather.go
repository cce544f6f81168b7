package machine

import (
	"runtime"

	"millrace/node/host"
)

// NewGatheringWaiter implements host.Gatherer.
func (t *tasks) NewGatheringWaiter() host.Waiter { return gathering{t.NewWaiter(), t} }

// gathering steps back after a wake. Go runs a woken task next, so it would else have a turn for each request of a burst
// (docs/decisions/0013).
type gathering struct {
	host.Waiter
	tasks *tasks
}

func (g gathering) Wait() { g.WaitUntil(host.Never) }

func (g gathering) WaitUntil(deadline host.Instant) bool {
	woken := g.Waiter.WaitUntil(deadline)
	if woken {
		g.tasks.RunOthers()
	}
	return woken
}

// RunOthers implements host.Deferrer.
func (t *tasks) RunOthers() {
	// A computation that gets the processor keeps it for ten milliseconds.
	if len(t.compute) == 0 {
		runtime.Gosched()
	}
}
