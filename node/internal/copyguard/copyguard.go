package copyguard

import "time"

// Beat identifies a heartbeat.
type Beat struct {
	Sequence int64 `json:"sequence"`
	// Nonce tells apart two copies of a cluster that have reached the same sequence number.
	Nonce uint64 `json:"nonce"`
}

// AheadOf reports whether b, read from the bucket, was written by another copy of the cluster. recorded is from metadata
// that is at least as new as that read.
func (b Beat) AheadOf(recorded Beat) bool {
	if b.Sequence == recorded.Sequence {
		return b.Nonce != recorded.Nonce
	}
	return b.Sequence > recorded.Sequence
}

// Lacks reports whether the recorded heartbeat has not reached the bucket, which has b. It must be written before the next
// one is recorded. A copy that cannot write could otherwise overtake the original.
func (b Beat) Lacks(recorded Beat) bool { return b.Sequence < recorded.Sequence }

// Silence returns how long a broker runs before it continues a heartbeat with that interval. If it runs on a fresh copy,
// the original has written two more by then.
func Silence(interval time.Duration) time.Duration { return 2*interval + min(interval, 2*time.Second) }

// MaxHolds limits for how many grace periods restarts can delay a deletion. Without it, a cluster that restarts in every
// period would never delete anything.
const MaxHolds = 7

// Grace delays the deletion of what is older than a broker's start. The zero value delays nothing.
type Grace struct {
	// Period is remote.delete.grace.ms.
	Period time.Duration
	// Uptime is how long the cluster is known to have run, as by the uptime of one of its brokers.
	Uptime time.Duration
}

// Holds reports whether such a deletion waits, given for how long it has been due. What the original still needs was not
// due at the start, and so waits for the whole period.
func (g Grace) Holds(overdue time.Duration) bool {
	return g.Uptime < g.Period && overdue/MaxHolds < g.Period
}
