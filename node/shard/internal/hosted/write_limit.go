package hosted

import (
	"time"

	"millrace/node/host"
)

const (
	// maxWriteDelay keeps a delay well below the request timeouts of clients.
	maxWriteDelay = 5 * time.Second
	// A writer waits for at most maxDelayFactor times the cost of its own batch, which spares light producers.
	maxDelayFactor = 256
)

// WriteLimit slows the writers of a partition whose reassignment cannot gain on them. Any task may use it: a lost
// update only lets one more batch pass.
type WriteLimit struct {
	current *host.Snapshot[writeRate]
	// paidAt is when the batches so far are within the rate.
	paidAt *host.Snapshot[host.Instant]
}

type writeRate struct {
	bytesPerSecond int64
	until          host.Instant
}

func newWriteLimit(tasks host.Tasks) WriteLimit {
	return WriteLimit{host.NewSnapshot[writeRate](tasks, nil), host.NewSnapshot(tasks, new(host.Instant))}
}

// Set limits the rate of the partition's writes until a deadline, so that a stalled reassignment slows nobody. 0 lifts
// the limit.
func (l WriteLimit) Set(bytesPerSecond int64, until host.Instant) {
	l.current.Store(&writeRate{bytesPerSecond, until})
}

// Rate returns the limit in bytes per second, or 0.
func (l WriteLimit) Rate(clock host.Clock) int64 {
	if r := l.current.Peek(); r != nil && clock.Now() < r.until {
		return r.bytesPerSecond
	}
	return 0
}

// Charge counts a batch, and returns how long its writer must wait before the next.
func (l WriteLimit) Charge(clock host.Clock, bytes int) time.Duration {
	rate := l.Rate(clock)
	if rate == 0 {
		return 0
	}
	now, cost := clock.Now(), time.Duration(int64(bytes)*int64(time.Second)/rate)
	delay := min(max(l.paidAt.Peek().Sub(now), 0)+cost, maxWriteDelay)
	l.paidAt.Store(new(now.Add(delay)))
	return min(delay, maxDelayFactor*min(cost, maxWriteDelay))
}
