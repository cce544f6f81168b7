//go:build unix

package harness

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"syscall"
	"time"

	"millrace/internal/testkit/verdict"
)

const (
	// stopTimeout is the time between SIGTERM and SIGKILL.
	stopTimeout = 10 * time.Second
	// maxExits in a row, with neither a fault nor a recovery in between, are a crash loop.
	maxExits = 8
	// restartDelay grows with each exit in a row.
	restartDelay = 250 * time.Millisecond
	// drainTime is how long the brokers may take to read the last requests of a dead process.
	drainTime = time.Second
)

// instance is a place for one process of the program.
type instance struct {
	*process     // nil while it is down
	entry    int // in History.Processes
	// restartAt is set while a restart is due. stopping is set from SIGTERM on.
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

func (s *supervisor) running() (all []*process) {
	for _, in := range s.instances {
		if in.process != nil {
			all = append(all, in.process)
		}
	}
	return all
}

func (r *run) start(n int) {
	env, placeholders := r.environment(n + 1)
	args := slices.Clone(r.Command)
	for i := range args {
		args[i] = placeholders.Replace(args[i])
	}
	began := r.seen.now()
	p, err := startProcess(args, env, io.MultiWriter(&r.output, r.Output))
	if err != nil {
		r.startError, r.ended = err, true
		return
	}
	r.instances[n] = instance{process: p, entry: len(r.history.Processes)}
	r.history.Processes = append(r.history.Processes, verdict.Process{Start: began, Instance: n + 1})
}

// startAll starts the instances that are down.
func (r *run) startAll() {
	for n := range r.instances {
		if r.instances[n].process == nil && !r.ended {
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
	switch how {
	case verdict.Exited:
		p.Error = in.failure()
	case verdict.Stopped, verdict.Terminated:
		p.Error = in.failure(syscall.SIGTERM, syscall.SIGKILL)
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
		case in.process == nil:
			if !in.restartAt.IsZero() && time.Now().After(in.restartAt) {
				r.start(n)
			}
		case closed(in.exited) && !in.stopping:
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
		if in.process != nil {
			in.signal(syscall.SIGKILL)
		}
	}
	for n, in := range r.instances[:count] {
		if in.process != nil {
			r.end(n, verdict.Killed)
		}
	}
	r.injector.Clear()
	r.startAll()
}

// terminate sends SIGTERM to all instances, removes the rules after hold, and waits until they have ended.
func (r *run) terminate(ctx context.Context, how verdict.Ending, hold time.Duration) {
	r.supervise()
	for n := range r.instances {
		if in := &r.instances[n]; in.process != nil {
			in.signal(syscall.SIGTERM)
		}
		r.instances[n].stopping, r.instances[n].restartAt = true, time.Time{}
	}
	// A shell that wraps the program ends at once. Its children have ended when the output is closed.
	lingers := func(p *process) bool { return !closed(p.exited) || !closed(p.drained) }
	gone := func() bool { return !slices.ContainsFunc(r.running(), lingers) }
	if !r.await(ctx, hold, gone) {
		r.injector.Clear()
		r.await(ctx, stopTimeout, gone)
	}
	for n, in := range r.instances {
		if in.process != nil {
			lingered := lingers(in.process) && !r.over(ctx)
			r.end(n, how).Lingered = lingered
		}
	}
	r.injector.Clear()
}
