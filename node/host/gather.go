package host

// Gatherer is an optional interface of a Tasks that can schedule a woken task after the other runnable tasks.
// Use it through NewGatheringWaiter.
type Gatherer interface {
	NewGatheringWaiter() Waiter
}

// NewGatheringWaiter returns a waiter for a task that processes many requests at about the cost of one. After
// a wake, runnable tasks run first, so that their requests are batched. It never waits for a task that is not
// runnable.
//
// The simulator needs no support for this, because it may already schedule a woken task after any other.
func NewGatheringWaiter(tasks Tasks) Waiter {
	if g, ok := tasks.(Gatherer); ok {
		return g.NewGatheringWaiter()
	}
	return tasks.NewWaiter()
}

// Deferrer is an optional interface of a Tasks that can schedule a running task after the other runnable tasks.
type Deferrer interface {
	RunOthers()
}

// Gather lets the runnable tasks run first, as a gathering waiter does after a wake.
func Gather(tasks Tasks) {
	if d, ok := tasks.(Deferrer); ok {
		d.RunOthers()
		return
	}
	tasks.Yield()
}
