package harness

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"millrace/internal/testkit/verdict"
)

const (
	// stopTimeout is the time between terminate and kill.
	stopTimeout = 10 * time.Second
	// maxExits in a row, with neither a fault nor a recovery in between, are a crash loop.
	maxExits = 8
	// restartDelay grows with each exit in a row.
	restartDelay = 250 * time.Millisecond
	// drainTime is how long the brokers may take to read the last requests of a dead process.
	drainTime = time.Second
)

// instance is a place for one start of the program.
type instance struct {
	execution     // nil while it is down
	entry     int // in History.Processes
	// restartAt is set while a restart is due. stopping is set from terminate on.
	restartAt time.Time
	stopping  bool
}

// supervisor is the part of a run that keeps the program running.
type supervisor struct {
	instances []instance
	// tolerant is set once a fault justifies an exit, and faulting while one is in force.
	tolerant, faulting bool
	exits              int
	// ended is set when the program has exited for good.
	ended      bool
	startError error
}

func (s *supervisor) running() (all []execution) {
	for _, in := range s.instances {
		if in.execution != nil {
			all = append(all, in.execution)
		}
	}
	return all
}

func (r *run) start(n int) {
	began := r.seen.now()
	p, err := r.program.start(n + 1)
	if err != nil {
		r.startError, r.ended = err, true
		return
	}
	r.instances[n] = instance{execution: p, entry: len(r.history.Processes)}
	r.history.Processes = append(r.history.Processes, verdict.Process{Start: began, Instance: n + 1})
}

// startAll starts the instances that are down.
func (r *run) startAll() {
	for n := range r.instances {
		if r.instances[n].execution == nil && !r.ended {
			r.start(n)
		}
	}
}

// end kills what is left of a running instance, and records how it ended.
func (r *run) end(n int, how verdict.Ending) *verdict.Process {
	in := r.instances[n]
	in.kill()
	r.instances[n] = instance{}
	p := &r.history.Processes[in.entry]
	p.End, p.Ending = r.seen.now(), how
	if how != verdict.Killed {
		p.Error = in.failure(how != verdict.Exited)
	}
	// The rules must stay in force for the requests that it has sent.
	for began := time.Now(); len(r.running()) == 0 && !r.injector.Idle() && time.Since(began) < drainTime; {
		time.Sleep(pollInterval)
	}
	if how != verdict.Stopped { // what a program leaves open at the end is a finding
		r.seen.abandon()
	}
	return p
}

// supervise notices exits, and restarts the program if a fault can explain them.
func (r *run) supervise() {
	for n, in := range r.instances {
		switch {
		case r.ended:
		case in.execution == nil:
			if !in.restartAt.IsZero() && time.Now().After(in.restartAt) {
				r.start(n)
			}
		case in.exited() && !in.stopping:
			p := r.end(n, verdict.Exited)
			r.exits++
			// A program that keeps exiting with status 0, and is not fed, has finished its work.
			finished := r.tolerant && r.Restart && p.Error == "" && !r.Feed && r.exits > 2 && !r.faulting
			p.Tolerated = r.tolerant && (r.Restart || p.Error != "") && (r.faulting || r.exits < maxExits*r.Instances)
			r.history.Starved = r.history.Starved || finished
			if r.ended = !p.Tolerated || finished; !r.ended {
				r.Say(p.End, fmt.Sprintf("the program exited (%s), and is restarted", cmp.Or(p.Error, "status 0")))
				r.instances[n].restartAt = time.Now().Add(time.Duration(r.exits*r.exits-1) * restartDelay)
			}
		}
	}
}

// killAndRestart kills the first count instances, removes the rules, and starts them again.
func (r *run) killAndRestart(count int) {
	for _, in := range r.instances[:count] {
		if in.execution != nil {
			in.crash()
		}
	}
	for n, in := range r.instances[:count] {
		if in.execution != nil {
			r.end(n, verdict.Killed)
		}
	}
	r.injector.Clear()
	r.startAll()
}

// terminate asks all instances to shut down, removes the rules after hold, and waits until they have ended.
func (r *run) terminate(ctx context.Context, how verdict.Ending, hold time.Duration) {
	r.supervise()
	for n := range r.instances {
		if in := &r.instances[n]; in.execution != nil {
			in.terminate()
		}
		r.instances[n].stopping, r.instances[n].restartAt = true, time.Time{}
	}
	lingers := func(p execution) bool { return !p.gone() }
	gone := func() bool { return !slices.ContainsFunc(r.running(), lingers) }
	if !r.await(ctx, hold, gone) {
		r.injector.Clear()
		r.await(ctx, stopTimeout, gone)
	}
	for n, in := range r.instances {
		if in.execution != nil {
			lingered := lingers(in.execution) && !r.over(ctx)
			r.end(n, how).Lingered = lingered
		}
	}
	r.injector.Clear()
}
