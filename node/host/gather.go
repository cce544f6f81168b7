package host

// Gatherer is a Tasks that can let a woken task run behind the others. Who needs it calls NewGatheringWaiter.
type Gatherer interface {
	NewGatheringWaiter() Waiter
}

// NewGatheringWaiter returns a waiter for a task whose turn costs about as much for one request as for many. After a wake the
// tasks that are ready run first, so their requests share the turn. No task that is not ready is waited for.
//
// The simulator needs nothing for it: there a woken task may run behind any other.
func NewGatheringWaiter(tasks Tasks) Waiter {
	if g, ok := tasks.(Gatherer); ok {
		return g.NewGatheringWaiter()
	}
	return tasks.NewWaiter()
}
