package startcmd

// A disk write or a sync holds its processor until the runtime retakes it, which takes up to twice the timer slack.
// Under heavy writes, tasks then wait for a processor while cores are idle, so the broker adds some
// (docs/decisions/0007).

const (
	// spareProcessors is the number beyond the cores. Six were no faster.
	spareProcessors = 2
	// From busyShare of the cores on there are none, since the broker could then exceed its container's CPU limit, and be
	// paused for the rest of each period.
	busyShare = 0.85
	// busySamples is the number of samples after a busy one that have no spare processors either.
	busySamples = 50
)

// spareRule decides whether the broker has more processors than cores.
type spareRule struct {
	active bool
	// pause counts down the samples after a busy one.
	pause int
}

// next takes a sample with the mean of the written bytes, and returns the number of spare processors until the next.
func (r *spareRule) next(l sample, cores float64) int {
	r.pause = max(r.pause-1, 0)
	if l.used >= busyShare*cores {
		r.pause = busySamples
	}
	// The lower threshold for keeping them avoids frequent changes, each of which pauses all tasks.
	heavy := l.written >= quietWrites || (r.active && l.written >= quietWrites/2)
	r.active = heavy && r.pause == 0
	if !r.active {
		return 0
	}
	return spareProcessors
}
