package wasmtest

import (
	"time"

	"github.com/tetratelabs/wazero/sys"
)

const (
	// startTime is the wall clock at the start of every guest: 2027-01-15T08:00:00Z.
	startTime = 1_800_000_000 * int64(time.Second)
	// readingTime passes with each reading of the clock, so that no two readings are equal.
	readingTime = 10 * time.Nanosecond
	// maxLateness is the most by which a sleep ends late, as on a real machine. It varies which timers expire together,
	// and lets a loop of tiny sleeps reach the limit of time.
	maxLateness = 100 * time.Microsecond
	// hostCallSteps is about the time of a call to the host, in steps.
	hostCallSteps = 50
	// agentGrace is how long after the limit of time the host ends a guest that the agent has not.
	agentGrace = time.Minute
)

func (in *instance) wallTime() int64 { return startTime + int64(in.elapsed) }

func (in *instance) readMonotonic() int64 {
	in.elapsed += readingTime
	in.charge(hostCallSteps)
	return int64(in.elapsed)
}

func (in *instance) readWall() (seconds int64, nanoseconds int32) {
	in.readMonotonic()
	now := in.wallTime()
	return now / int64(time.Second), int32(now % int64(time.Second))
}

// sleep advances the clock. Go's scheduler calls it only when every goroutine is blocked.
func (in *instance) sleep(nanoseconds int64) {
	in.recordProgress()
	in.elapsed += time.Duration(nanoseconds + in.lateness.Int64N(int64(maxLateness)))
	if in.elapsed-in.limits.Time > agentGrace {
		in.abort(TimeLimit)
	}
	in.renewSteps()
}

// renewSteps starts the count of steps again, because the guest has made progress.
func (in *instance) renewSteps() {
	if in.exceeded == "" {
		in.steps.Set(uint64(in.limits.Steps))
	}
}

// charge counts the steps of a call to the host, and ends a guest that is cancelled. It also ends one that is far
// beyond its steps: goroutines that start each other never reach a loop's check.
func (in *instance) charge(steps int64) {
	if in.ctx.Err() != nil {
		panic(sys.NewExitError(sys.ExitCodeContextCanceled))
	}
	left := int64(in.steps.Get()) - steps
	in.steps.Set(uint64(left))
	if left < -in.limits.Steps {
		in.abort(StepLimit)
	}
}
