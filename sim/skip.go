package sim

import "time"

// Skip pauses all running nodes for d, so that days pass without the cost of their heartbeats. The timers that are due
// by then fire when the nodes resume. The time does not count towards Options.Limit. Only a task may call Skip.
func (w *World) Skip(d time.Duration) {
	w.skipped += d
	for _, n := range w.nodes {
		if n.Running() {
			n.Pause(d)
		}
	}
	w.sleep(int64(d), "skips time")
}

// Skipped returns the part of Now that has passed in Skip.
func (w *World) Skipped() time.Duration { return w.skipped }
