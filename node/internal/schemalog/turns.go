package schemalog

import "millrace/node/host"

// turns is a first-come, first-served lock with a deadline.
type turns struct {
	tasks   host.Tasks
	arrived *host.Queue[*host.Future[bool]]
	// count is the holder and the waiters, including those who have given up.
	count *host.Counter
	// next belongs to the holder.
	next []*host.Future[bool]
}

func newTurns(tasks host.Tasks) *turns {
	return &turns{tasks: tasks, arrived: host.NewQueue[*host.Future[bool]](tasks, 1, nil), count: host.NewCounter(tasks)}
}

// acquire reports whether the caller got the lock by the deadline.
func (t *turns) acquire(deadline host.Instant) bool {
	granted := host.NewFuture[bool](t.tasks)
	t.arrived.Post(granted)
	if t.count.Add(1) == 1 {
		t.handOver()
	}
	_, ok := granted.GetUntil(deadline)
	return ok || !granted.Set(false)
}

func (t *turns) release() {
	if t.count.Add(-1) > 0 {
		t.handOver()
	}
}

// handOver grants the lock to the first waiter who has not given up. Waiters queue before they are counted, so there is one.
func (t *turns) handOver() {
	for {
		t.next, _ = t.arrived.Drain(t.next)
		first := t.next[0]
		t.next = t.next[1:]
		if first.Set(true) || t.count.Add(-1) == 0 {
			return
		}
	}
}
